/** Values that break Cilium on a running cluster. None may end in a success, and none may stay. */
import { expect } from 'vitest';
import { CILIUM_VERSIONS } from '../cluster/given-cilium.ts';
import { ciliumNetwork } from '../cluster/site.ts';
import { at } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectAgents, WITH_CILIUM } from './cilium.ts';
import { chosenEdits } from './config-edits.ts';

const BREAKING_VALUES: Readonly<Record<string, object>> = {
  nativeWithoutRoutes: { routingMode: 'native', ipv4NativeRoutingCIDR: '10.244.0.0/16' },
  policyAlways: { policyEnforcementMode: 'always' },
  noMasquerade: { enableIPv4Masquerade: false },
  wrongApiPort: { k8sServicePort: 7446 },
  tinyMemory: { resources: { limits: { memory: '48Mi' } } },
  noNodeSelected: { nodeSelector: { 'example.com/cni': 'cilium' } },
};

export const ciliumBreaks: Scenario = {
  name: 'cilium-breaks',
  title: 'values that crash the agents or break the traffic are refused or reverted',
  on: WITH_CILIUM,
  isRealOnly: true,
  makesFaults: true,
  minutes: 90,
  async run(lab) {
    const base = lab.file;
    const before = await installed(lab);

    for (const [id, values] of chosenEdits(BREAKING_VALUES)) {
      lab.edit((file) => Object.assign(file.network, ciliumNetwork(CILIUM_VERSIONS.newer, values)), base);
      lab.application.allow('outage');

      const startedAt = Date.now();
      const { code } = await lab.start('apply --yes').ended;
      lab.log(`RESULT: ${id} ended with ${code} after ${Math.round((Date.now() - startedAt) / 1000)} s`);

      expect.soft(code, id).not.toBe(0);
      expect.soft(await installed(lab), id).toEqual(before);

      lab.write(base);
      expect.soft((await lab.start('apply --yes').ended).code, `the correction of ${id}`).toBe(0);
      await lab.eventually(() => expectAgents(lab), 360_000);
    }
  },
};

/** The parts of the release that these values change. */
async function installed({ witness }: Lab): Promise<object> {
  const config = await witness.get('/api/v1/namespaces/kube-system/configmaps/cilium-config');
  const agents = await witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets/cilium');

  return { config: at(config, 'data'), agent: at(agents, 'spec', 'template', 'spec') };
}
