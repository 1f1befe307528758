/** A cluster, and then one of its machines, is wiped and made again. */
import { expect } from 'vitest';
import { at, configMap, configMapPath, configOf } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Outcome } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';

export const rebuild: Scenario = {
  name: 'rebuild',
  title:
    'a rebuild that is killed without a quorum, and again after the bootstrap, is finished and wipes each machine once',
  on: { controlPlanes: 3 },
  async run(lab) {
    await lab.witness.put(configMapPath('old-cluster'), configMap('old-cluster'));
    const command = `rebuild --yes --confirm destroy:${lab.file.name},${lab.nodes.map((node) => `erase:${node}`).join(',')}`;
    expect((await lab.ichor('rebuild --yes', 4)).text).toContain(`destroy:${lab.file.name}`);

    const first = await killAt(lab, command, /^cp-[23] step-progress: .*stop the container/);
    const second = await killAt(lab, command, /^cp-1 step-waiting: etcd on cp-1/);
    expect(await configOf(lab, 'cp-1')).toContain('ichor-rebuild');

    const last = await lab.ichor(command);

    expect(first.text).toMatch(/etcd.* saved/);
    expect([first, second, last].flatMap(wiped).toSorted()).toEqual(lab.nodes);
    expect(last.text).toContain('the interrupted rebuild');
    expect(await lab.witness.get(configMapPath('old-cluster'))).toBeUndefined();
    for (const node of lab.nodes) expect(await configOf(lab, node)).not.toContain('ichor-rebuild');
  },
};

export const rebuildNode: Scenario = {
  name: 'rebuild-node',
  title: 'a control plane is rebuilt while the cluster keeps its data',
  on: { controlPlanes: 3 },
  async run(lab) {
    await lab.witness.put(configMapPath('kept'), configMap('kept'));
    const command = 'rebuild --node cp-2 --yes --confirm erase:cp-2';

    const first = await killAt(lab, command, /^cp-2 step-done: left maintenance/);
    const last = await lab.ichor(command);

    expect([first, last].flatMap(wiped)).toEqual(['cp-2']);
    expect(at(await lab.witness.get(configMapPath('kept')), 'data', 'value')).toBe('written');
  },
};

async function killAt(lab: Lab, command: string, line: RegExp): Promise<Outcome> {
  const run = lab.start(command);
  expect(await run.says(line), `a line like ${String(line)}`).toBe(true);
  return run.stop('SIGKILL');
}

function wiped({ events }: Outcome): readonly string[] {
  return events.flatMap((event) =>
    event.kind === 'step-progress' && event.manual?.wipe.length ? (event.node ?? []) : [],
  );
}
