/** Edits that cut the cluster off from its own nodes, its name servers or its registry. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { configOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { document } from './config-edits.ts';

const APPLY = 'apply --yes --confirm interrupt:cp-1';

function firewallRule(name: string, protocol: string, ports: readonly unknown[], subnet: string): object {
  return document('NetworkRuleConfig', { name, portSelector: { ports, protocol }, ingress: [{ subnet }] }, '').patch;
}

const WITHOUT_FLANNEL = [
  document('NetworkDefaultActionConfig', { ingress: 'block' }, '').patch,
  firewallRule('nodes', 'tcp', [50_000, 50_001, 6443, '2379-2380', 10_250], SITE.subnet),
  firewallRule('tunnel', 'udp', [8472], SITE.subnet),
];

export const refusedEdits: Scenario = {
  name: 'refused-edits',
  title: "a firewall that closes the tunnel or the kubelet's port is refused, and so is the loss of KubePrism",
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  async run(lab) {
    const base = lab.file;
    const before = await configOf(lab, 'w-1');
    const edits = [
      [WITHOUT_FLANNEL, '4789'],
      [[firewallRule('kubelet', 'tcp', [10_250], '10.244.0.0/16')], '10250'],
      [[{ machine: { features: { kubePrism: { enabled: false } } } }], 'KubePrism'],
    ] as const;

    for (const [patches, reason] of edits) {
      lab.edit((file) => file.patches.push(...patches), base);

      expect((await lab.ichor(APPLY, 4)).text).toContain(reason);
      expect(await configOf(lab, 'w-1')).toBe(before);
    }

    lab.write(base);
  },
};

export const outsideBreaks: Scenario = {
  name: 'outside-breaks',
  title: 'a search domain with a wildcard record fails the run, and a stale registry password is reverted',
  on: { controlPlanes: 1, workers: 1 },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const base = lab.file;

    lab.edit((file) => file.patches.push({ machine: { network: { searchDomains: [SITE.wildcardDomain] } } }));
    expect((await lab.ichor(APPLY, 3)).text).toContain('to the right address');

    lab.edit((file) => file.patches.push(registryLogin(SITE.privateRegistry.password)), base);
    await lab.ichor(APPLY);
    lab.edit((file) => file.patches.push(registryLogin('stale-password')), base);
    await lab.ichor(APPLY, 3);

    for (const node of lab.nodes) expect(await configOf(lab, node), node).not.toContain('stale-password');

    lab.write(base);
    await lab.ichor(APPLY);
  },
};

function registryLogin(password: string): object {
  const { host, username } = SITE.privateRegistry;
  const mirrors = { 'docker.io': { endpoints: [`http://${host}`], skipFallback: true } };

  return { machine: { registries: { mirrors, config: { [host]: { auth: { username, password } } } } } };
}
