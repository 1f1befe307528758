/** The file can repair what the file broke: a correction does not wait for the component that it repairs. */
import { expect, test } from 'vitest';
import { hasQuorum } from '../../../../src/sim/cluster/etcd.ts';
import { edited, FILE, patched } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';
import { PLANES, THREE_PLANES, threePlanes, withPatch } from '../../../support/three-planes.ts';

const REPAIRED = { exit: 0, plan: { steps: [], differences: [] } };
const GIB = 2 ** 30;
const LARGER_QUOTA = THREE_PLANES.replaceAll(
  'role: controlplane,',
  `$& patches: [{ cluster: { etcd: { extraArgs: { quota-backend-bytes: "${8 * GIB}" } } } }],`,
);

/** As a person who sees the cause and presses Ctrl-C. */
async function applyAndGiveUp(run: OperatorWorld): Promise<void> {
  const stop = new AbortController();
  run.clock.setTimer(4 * 60_000, () => stop.abort());
  expect(await run.apply(stop.signal)).toMatchObject({ exit: 130 });
}

test.each([
  ['set right', withPatch('{ machine: { time: { servers: [10.0.4.6] } } }')],
  ['taken out', THREE_PLANES],
])('a time server that keeps the first bring-up waiting is %s', async (_, corrected) => {
  const notes = createMemoryNotes();
  const wrong = await operatorWorld(withPatch('{ machine: { time: { servers: [10.0.4.5] } } }'), { notes });
  for (const name of wrong.simulation.names)
    wrong.simulation.fault(name, { kind: 'time-server-silent', server: '10.0.4.5' });
  await applyAndGiveUp(wrong);

  const result = await (await operatorWorld(corrected, { inside: wrong, notes })).apply();

  expect(result, result.message).toMatchObject(REPAIRED);
});

const apiServer = (args: string): string => patched(`{ cluster: { apiServer: { extraArgs: { ${args} } } } }`);

test.each([
  ['set right', apiServer('bind-address: 0.0.0.0'), 'here', false],
  ['taken out', FILE, 'here', false],
  ['taken out on another computer, with --prune', FILE, 'elsewhere', true],
])('an argument that keeps the only API server from answering is %s', async (_, corrected, computer, prunes) => {
  const notes = createMemoryNotes();
  const wrong = await edited(apiServer('bind-address: 127.0.0.1'), { notes });
  await applyAndGiveUp(wrong);

  const options = { inside: wrong, prunes, ...(computer === 'here' && { notes }) };
  const result = await (await operatorWorld(corrected, options)).apply();

  expect(result, result.message).toMatchObject(REPAIRED);
});

test('a quota that etcd is over is raised one member at a time, and the alarm is cleared', async () => {
  const run = await threePlanes(LARGER_QUOTA, { confirmed: PLANES.map((name) => `reboot:${name}`) });
  run.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 3 * GIB, usedBytes: 3 * GIB });
  const quorums = new Set<boolean>();
  run.simulation.onChange(() =>
    Object.values(run.simulation.world().clusters).forEach(({ etcd }) => quorums.add(hasQuorum(etcd))),
  );

  const result = await run.apply();

  expect(result, result.message).toMatchObject(REPAIRED);
  expect([...quorums]).toEqual([true]);
});

test('a repair that would stop a running member is refused where etcd cannot do without it', async () => {
  const run = await threePlanes(LARGER_QUOTA, { confirmed: PLANES.map((name) => `reboot:${name}`) });
  run.simulation.fault('cp-1', { kind: 'etcd-size', fileBytes: 3 * GIB, usedBytes: 3 * GIB });
  run.simulation.power('cp-3', 'off');

  expect(await run.apply()).toMatchObject({ exit: 4, message: expect.stringContaining('only 1 would be left') });
  expect(run.changes()).toEqual([]);
});
