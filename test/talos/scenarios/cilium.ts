/** The life of a cluster with Cilium in place of kube-proxy. On real Talos these need `ICHOR_LAB_CILIUM`. */
import { expect } from 'vitest';
import { CILIUM_VERSIONS } from '../cluster/given-cilium.ts';
import { ciliumNetwork } from '../cluster/site.ts';
import { KUBERNETES_VERSIONS } from '../cluster/versions.ts';
import { at, isReady, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const OLDER = { cilium: { version: CILIUM_VERSIONS.older }, kubernetes: KUBERNETES_VERSIONS.older };
export const WITH_CILIUM = { cilium: { version: CILIUM_VERSIONS.newer }, controlPlanes: 1, workers: 1 };

const ciliumBringUp: Scenario = {
  name: 'cilium-bring-up',
  title: 'one apply makes a cluster with Cilium and without kube-proxy, in which the doctor finds nothing',
  on: { ...OLDER, isBlank: true },
  async run(lab) {
    await lab.ichor('apply --yes');

    await expectAgents(lab);
    expect(await lab.witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy')).toBeUndefined();
    await lab.ichor('status');
    await lab.ichor('doctor --probe');
  },
};

const ciliumMinor: Scenario = {
  name: 'cilium-minor',
  title: 'Cilium goes to its next minor',
  on: OLDER,
  async run(lab) {
    lab.edit((file) => Object.assign(file.network, ciliumNetwork(CILIUM_VERSIONS.newer)));

    await lab.ichor('apply --yes');

    await expectAgents(lab);
    if (lab.isReal)
      for (const agent of await agentsOf(lab))
        expect(at(agent, 'spec', 'containers', 0, 'image')).toContain(`cilium:v${CILIUM_VERSIONS.newer}`);
  },
};

const ciliumKubernetes: Scenario = {
  name: 'cilium-kubernetes',
  title: 'Kubernetes goes to its next minor under Cilium, and kube-proxy stays away',
  on: { ...WITH_CILIUM, kubernetes: KUBERNETES_VERSIONS.older },
  async run(lab) {
    const version = `v${KUBERNETES_VERSIONS.newer}`;
    lab.edit((file) => (file.kubernetes = version));

    await lab.ichor('apply --yes');

    expect(await lab.witness.get('/version')).toMatchObject({ gitVersion: version });
    expect(await lab.witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy')).toBeUndefined();
    await expectAgents(lab);
  },
};

const ciliumRestart: Scenario = {
  name: 'cilium-restart',
  title: 'each node reboots, and the run ends only when its agent is back',
  on: WITH_CILIUM,
  async run(lab) {
    for (const node of lab.nodes.toReversed()) {
      await lab.ichor(`reboot ${node} --yes --confirm reboot:${node}`);

      await expectAgents(lab);
    }

    // The run does not wait for the VIP, whose election can take a minute.
    await lab.eventually(() => lab.witness.get('/version'));
  },
};

const ciliumWorker: Scenario = {
  name: 'cilium-worker',
  title: 'a new worker gets an agent, and leaves no CiliumNode behind when it is removed',
  on: WITH_CILIUM,
  async run(lab) {
    await lab.addNodes('w-2');
    await lab.ichor('apply --yes');
    await expectAgents(lab);

    await lab.ichor('remove w-2 --yes --confirm erase:w-2 --edit');

    await lab.ichor('status');
    await lab.eventually(async () => {
      await expectAgents(lab);
      expect(await lab.witness.get('/apis/cilium.io/v2/ciliumnodes/w-2')).toBeUndefined();
    });
  },
};

export const ciliumLife = [ciliumBringUp, ciliumMinor, ciliumKubernetes, ciliumRestart, ciliumWorker];

/** Asks the control plane itself, since the VIP may come back later than its node. */
async function agentsOf({ witness }: Lab): Promise<readonly unknown[]> {
  return listAt(
    await witness.get('/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dcilium', 'cp-1'),
    'items',
  );
}

/** Each node has one agent, and it is ready. */
export async function expectAgents(lab: Lab): Promise<void> {
  const ready = (await agentsOf(lab)).filter((agent) => isReady(agent));

  expect(ready.map((agent) => String(at(agent, 'spec', 'nodeName'))).toSorted()).toEqual(lab.nodes);
}
