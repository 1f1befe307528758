/** A cluster that lives with a dead control plane. */
import { expect } from 'vitest';
import { at, configOf, dnsNodes, isReady, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const LIVING = ['cp-1', 'cp-2', 'w-1'];
const SETTINGS = [
  { machine: { kubelet: { extraConfig: { maxPods: 150 } } } },
  { machine: { registries: { config: { 'registry.test': { auth: { username: 'puller' } } } } } },
];

export const deadNode: Scenario = {
  name: 'dead-node',
  title: 'DNS is spread, settings pass a dead control plane, a lost quorum leads the views, and the node catches up',
  on: { isBlank: true, controlPlanes: 3, workers: 1, talos: '1.14.1' },
  isRealOnly: true,
  makesFaults: true,
  async run(lab) {
    const plain = lab.file;
    await lab.bringUp();
    expect(await dnsNodes(lab)).toHaveLength(2);

    await lab.machines.erase('cp-3', []);
    await lab.eventually(async () => expect(isReady(await nodeObject(lab, 'cp-3'))).toBe(false), 180_000);
    const before = await etcdProcesses(lab);
    lab.edit((file) => file.patches.push(...SETTINGS));
    await lab.ichor(`apply --yes --node ${LIVING.join(',')}`);
    for (const node of LIVING) await expectSettings(lab, node);
    expect(await etcdProcesses(lab)).toEqual(before);

    // After a power cut, only cp-1 returns at first.
    for (const node of ['cp-1', 'cp-2']) await lab.machines.erase(node, []);
    await lab.machines.start('cp-1');

    for (const command of ['status', 'doctor'])
      await lab.eventually(async () => {
        const { text } = await lab.ichor(command, 3);
        expect(text).toMatch(/^\S+: (degraded, )?etcd has no quorum: 1 more control plane must return/m);
        expect(text).not.toContain('To replace');
      }, 10_000);

    for (const node of ['cp-2', 'cp-3']) await lab.machines.start(node);
    await lab.ichor('apply --yes');
    await expectSettings(lab, 'cp-3');

    lab.write(plain);
    await lab.ichor('apply --yes');
  },
};

async function expectSettings(lab: Lab, node: string): Promise<void> {
  expect(await configOf(lab, node)).toContain('puller');
  expect(await lab.witness.readFile(node, '/etc/cri/conf.d/cri.toml')).toContain('puller');
  await lab.eventually(async () => expect(at(await nodeObject(lab, node), 'status', 'capacity', 'pods')).toBe('150'));
}

/** The process ids of the living members. */
function etcdProcesses({ real }: Lab): Promise<readonly (string | undefined)[]> {
  return Promise.all(
    ['cp-1', 'cp-2'].map(async (node) => {
      const address = real.addressOf(node);
      const table = await real.output('talosctl', '--endpoints', address, '--nodes', address, 'processes');
      const id = /^\S+\s+(\d+)\s.*\/etcd --/m.exec(table)?.[1];
      expect(id, `etcd's process on ${node}`).toBeDefined();
      return id;
    }),
  );
}
