/** A cluster that has lost etcd's majority, and runs of Ichor that were killed. */
import { expect } from 'vitest';
import { at, configMap, configMapPath, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

export const recovery: Scenario = {
  name: 'recovery',
  makesFaults: true,
  title:
    "after two of three control planes are lost, recover keeps the survivor's data, and apply brings in new machines",
  on: { controlPlanes: 3 },
  async run(lab) {
    await lab.witness.put(configMapPath('last-write'), configMap('last-write'));
    // etcd writes its file a moment after it has answered.
    await lab.wait(2_000);
    for (const node of ['cp-2', 'cp-3']) await lab.machines.erase(node, ['STATE', 'EPHEMERAL']);
    await lab.wait(15_000);
    expect((await lab.start('status').ended).code).not.toBe(0);

    await lab.ichor('recover --snapshot saved.db --yes --confirm erase:cp-1,forget:cp-2,forget:cp-3');
    await Promise.all(['cp-2', 'cp-3'].map((node) => lab.machines.start(node)));
    await lab.ichor('apply --yes');

    expect(await lab.witness.get(configMapPath('last-write'))).toBeDefined();
  },
};

export const killedBringUp: Scenario = {
  name: 'killed-bring-up',
  title: 'a bring-up that is killed after the first config, and again after the bootstrap, is finished by the next run',
  on: { isBlank: true },
  async run(lab) {
    await killAt(lab, /^cp-1 step-progress: accepted/);
    await killAt(lab, /^cp-1 step-waiting: etcd on cp-1/);

    await lab.ichor('apply --yes');
  },
};

export const killedChange: Scenario = {
  name: 'killed-change',
  title: 'a change that is killed while the first kubelet restarts is finished by the next run',
  on: { controlPlanes: 3 },
  async run(lab) {
    const base = lab.file;
    lab.edit((file) => file.patches.push({ machine: { kubelet: { extraArgs: { 'max-pods': '120' } } } }));
    await killAt(lab, /step-progress: accepted/);

    await lab.ichor('apply --yes');

    for (const node of lab.nodes) expect(at(await nodeObject(lab, node), 'status', 'capacity', 'pods')).toBe('120');
    lab.write(base);
    await lab.ichor('apply --yes');
  },
};

async function killAt(lab: Lab, line: RegExp): Promise<void> {
  const run = lab.start('apply --yes');
  expect(await run.says(line), `a line like ${String(line)}`).toBe(true);
  expect((await run.stop('SIGKILL')).code).toBeNull();
}
