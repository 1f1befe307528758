/** Commands for one node, while the file and the cluster disagree about names and addresses, or most control planes are away. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import { broughtUp, edited, FILE, line } from '../../../support/edited-cluster.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import { recover } from '../../../../src/lifecycle/restore/restore-operation.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const THREE = `${FILE}${line('cp-2', 12)}${line('cp-3', 13)}`;
const three = once(() => broughtUp(THREE));
const remove = (node: string) => ({ verb: 'remove', node, keepsDisk: false }) as const;
const reset = (node: string, graceful = false) => ({ verb: 'reset', node, what: [], graceful, off: false }) as const;

async function withDead(names: string[], text: string, confirmed: string[] = []) {
  const run = await edited(text, { confirmed }, three);
  for (const name of names) run.simulation.fault(name, { kind: 'dead' });
  await run.clock.advance(120_000);
  return run;
}

test.each(['w-2', 'cp-4'])('removing %s leaves the control plane alone that still has its address', async (name) => {
  const text =
    THREE.replace('10.0.4.13', '10.0.4.17') + line(name, 13).replace(':00:13', ':00:99').replace('S13', 'S9');
  const run = await edited(text, { confirmed: [`erase:${name}`, `forget:${name}`] }, three);

  expect(await run.work(remove(name))).toMatchObject({ exit: 0, outcomes: [] });
});

test('a node is seen to be off although another one has the address that it is to get', async () => {
  const swapped = THREE.replace('10.0.4.13', 'X').replace('10.0.4.21', '10.0.4.13').replace('X', '10.0.4.21');
  const run = await edited(swapped, {}, three);

  expect(await run.work({ verb: 'shutdown', node: 'w-1', force: false })).toMatchObject({ exit: 0 });
});

test.each(['cp-3', 'w-1'])('without a majority %s is not called removed', async (name) => {
  const run = await withDead(['cp-2', 'cp-3'], THREE, [`erase:${name}`, `forget:${name}`]);

  expect(await run.work(remove(name))).toMatchObject({
    exit: 5,
    outcomes: [],
    hint: expect.stringContaining('ichor restore'),
  });
});

test('the last control plane that is left keeps its etcd data unless that is named', async () => {
  const run = await withDead(['cp-2', 'cp-3'], THREE, ['erase:cp-1']);

  expect(await run.work(reset('cp-1', true))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('no quorum'),
  });
  expect(await run.work(reset('cp-1'))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('last copy'),
    hint: expect.stringContaining('--confirm erase:cp-1/etcd'),
  });

  const named = await operatorWorld({ text: THREE }, { inside: run, confirmed: ['erase:cp-1', 'erase:cp-1/etcd'] });
  expect(await named.work(reset('cp-1'))).toMatchObject({ exit: 0 });
  expect(JSON.stringify(named.events)).toContain('no pod will be evicted');
});

test.each([
  ['cp-3', 13],
  ['w-1', 21],
])('the cluster is not called off while %s runs outside of the file', async (name, number) => {
  const run = await edited(THREE.replace(line(name, number), ''), {}, three);

  expect(await run.work({ verb: 'shutdown-all' })).toMatchObject({
    exit: 2,
    message: expect.stringContaining(`${name} stays on`),
  });
});

test('control planes that are off are not said to be empty', async () => {
  const { plan } = await (await withDead(['cp-1', 'cp-2', 'cp-3'], THREE)).plan();

  expect(plan.findings.find(({ rule }) => rule === 'new-cluster')?.hint).toContain('Switch the control planes on');
});

test('the plan says that a dead member keeps a new control plane out', async () => {
  const before = await edited(THREE, { confirmed: ['erase:w-1'] }, three);
  await before.work(reset('w-1', true));
  before.simulation.fault('cp-3', { kind: 'dead' });
  const text = THREE.replace('w-1: { role: worker', 'cp-4: { role: controlplane');

  const { plan } = await (await operatorWorld({ text }, { inside: before })).plan();

  expect(plan.findings).toContainEqual(
    expect.objectContaining({ rule: 'etcd-member-missing', hint: expect.stringContaining('ichor remove cp-3') }),
  );
});

test('a member that runs is not removed while the file looks for it at a wrong address', async () => {
  const run = await edited(THREE.replace(line('cp-3', 13), line('cp-3', 14)), { confirmed: ['forget:cp-3'] }, three);

  expect(await run.work(remove('cp-3'))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('still runs at 10.0.4.13'),
  });
});

test.each([
  ['a mistyped MAC', THREE.replace(':00:21', ':00:99')],
  ['a mistyped MAC and address', THREE.replace(':00:21', ':00:99').replace('10.0.4.21', '10.0.4.22')],
])('a worker that runs is neither removed nor called off with %s in the file', async (_, text) => {
  const run = await edited(text, { confirmed: ['forget:w-1'] }, three);

  expect(await run.work(remove('w-1'))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('still runs at 10.0.4.21'),
  });
  expect(await run.work({ verb: 'shutdown-all' })).toMatchObject({
    exit: 2,
    message: expect.stringContaining('w-1 stays on'),
  });
});

test('a node that is yet to join does not hold up the removal of the one whose address it is to get', async () => {
  const successor = line('w-2', 21).replace(':00:21', ':00:99').replace('S21', 'S9');
  const run = await edited(
    THREE.replace('10.0.4.21', '10.0.4.22') + successor,
    { confirmed: ['erase:w-1'], hints: ['10.0.4.21'] },
    three,
  );

  expect(await run.work(remove('w-1'))).toMatchObject({ exit: 0, message: 'w-1 was removed from the cluster' });
});

test('data that a reset of STATE has left is neither called wiped nor missing', async () => {
  const run = await edited(FILE, { confirmed: ['erase:cp-1'] });
  expect(await run.work({ ...reset('cp-1'), what: ['STATE'] })).toMatchObject({ exit: 0 });

  expect(await run.work(reset('cp-1'))).toMatchObject({ exit: 4, message: expect.stringContaining('EPHEMERAL stays') });
  expect((await run.plan()).plan.findings.find(({ rule }) => rule === 'new-cluster')?.message).toContain(
    'cp-1 may still have etcd data',
  );
});

test('a node is not wiped when `--at` names another machine', async () => {
  const run = await edited(THREE, { confirmed: ['erase:w-1'], at: new Map([['w-1', '10.0.4.13']]) }, three);

  expect(await run.work(reset('w-1'))).toMatchObject({
    exit: 4,
    outcomes: [],
    message: expect.stringContaining('answers at 10.0.4.21, not at 10.0.4.13'),
  });
});

test('a node whose Talos API alone is broken is neither removed nor called off', async () => {
  const run = await edited(THREE, { confirmed: ['forget:cp-3'] }, three);
  run.simulation.faults.add({ machine: 'cp-3', fault: { kind: 'broken' } });

  expect(await run.work(remove('cp-3'))).toMatchObject({ exit: 4, message: expect.stringContaining('still runs') });
  expect(await run.work({ verb: 'shutdown-all' })).toMatchObject({
    exit: 2,
    message: expect.stringContaining('cp-3 stays on'),
  });
});

test('a reset does not take the new machine for the node that still runs', async () => {
  const before = await edited(THREE, { confirmed: ['erase:cp-3'] }, three);
  await before.work(reset('cp-3', true));
  const text = FILE.replace(':00:21', ':00:13').replace('S21', 'S13') + line('cp-2', 12);
  const run = await operatorWorld({ text }, { inside: before, confirmed: ['erase:w-1'] });

  expect(await run.work(reset('w-1'))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('w-1 still runs at 10.0.4.21'),
  });
});

test('a reset says that the node will wait in a Talos that is too old for the file', async () => {
  const run = await edited(FILE.replace('v1.12.11', 'v1.14.1'));

  expect((await run.preview(reset('w-1'))).findings.map(({ rule }) => rule)).toContain('boot-media-too-old');
});

test('without Kubernetes, a new machine is not taken for the node that still runs at its address', async () => {
  const before = await edited(THREE, { confirmed: ['erase:cp-3'] }, three);
  await before.work(reset('cp-3', true));
  const text = FILE.replace(':00:21', ':00:13').replace('S21', 'S13') + line('cp-2', 12);
  const run = await operatorWorld({ text }, { inside: before, confirmed: ['erase:w-1'], isWithoutKubernetes: true });

  const { plan } = await run.plan();

  expect(plan.steps.filter(({ node }) => node === 'w-1')).toEqual([]);
  expect(plan.findings.map(({ rule }) => rule)).toContain('node-still-runs');
  expect(await run.work(reset('w-1'))).toMatchObject({
    exit: 4,
    message: expect.stringContaining('w-1 still runs at 10.0.4.21'),
  });
  expect(await run.work({ verb: 'shutdown-all' })).toMatchObject({
    exit: 2,
    message: expect.stringContaining('w-1 stays on'),
  });
});

test('a recovery installs no new machine beside the control plane that still runs', async () => {
  const before = await edited(THREE, { confirmed: ['erase:w-1'] }, three);
  await before.work(reset('w-1', true));
  for (const name of ['cp-2', 'cp-3']) before.simulation.fault(name, { kind: 'dead' });
  await before.clock.advance(120_000);
  const text = THREE.replace(line('w-1', 21), '').replace(':00:11', ':00:21').replace('S11', 'S21');
  const run = await operatorWorld({ text }, { inside: before });
  const recovery = recover({ snapshot: createMemoryDatabaseFile('etcd.db') });

  await expect(run.using((opened) => opened.preview(recovery, new AbortController().signal))).rejects.toThrow(
    'cp-1 at 10.0.4.11',
  );
});
