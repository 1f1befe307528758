/** A restore that an interrupted run has left is finished by any computer, and replaces no files unasked. */
import { expect, test } from 'vitest';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import {
  backedUpWorld,
  deployWithClaim,
  failStore,
  filesIn,
  fileWithBackups,
  passNight,
  setFiles,
} from '../../../support/backed-up-volumes.ts';
import { deleteVolume, FOLDER, NODE } from '../../../support/data-disk.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';

const { signal } = new AbortController();
const SUCCESSOR = 'pvc-2222_default_notes';
const RECORD = { apiVersion: 'v1', plural: 'configmaps', namespace: 'kube-system', name: 'ichor-volume-losses' };

const recordOf = (world: OperatorWorld) => world.withKubernetes(({ objects }) => objects.get(RECORD));
const isAt = (kind: string, step: string) => (event: RunEvent) => event.kind === kind && !!event.step?.startsWith(step);

/** Another computer, which has no note of the earlier runs. */
function elsewhere(inside: OperatorWorld, options: WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(fileWithBackups(), { inside, notes: createMemoryNotes(), ...options });
}

async function withNotes(): Promise<OperatorWorld> {
  const world = await backedUpWorld();
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'old' });

  return world;
}

async function interrupt(inside: OperatorWorld, operation: Operation, isMoment: (event: RunEvent) => boolean) {
  const stop = new AbortController();
  const world = await elsewhere(inside, { onEvent: (event) => isMoment(event) && stop.abort() });

  expect(await runConsenting(world, operation, stop.signal)).toMatchObject({ exit: 130 });
}

async function interruptedAtFetch(): Promise<OperatorWorld> {
  const world = await withNotes();
  await interrupt(world, operations.rebuild({ node: NODE }), isAt('step-started', 'fetch-volumes'));

  return world;
}

test('another computer finishes the restore, and removes the record', async () => {
  const world = await elsewhere(await interruptedAtFetch());

  const { message } = await world.apply();

  expect(message).toContain('restored default/notes');
  expect([filesIn(world, NODE, FOLDER), await recordOf(world)]).toEqual([{ note: 'old' }, undefined]);
});

test('files that were written since are replaced only with their consent', async () => {
  const world = await elsewhere(await interruptedAtFetch());
  setFiles(world, NODE, FOLDER, { note: 'a day of work' });

  const { findings, consents } = (await world.plan()).plan;
  await world.apply();

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'a day of work' });
  expect(findings.find(({ rule }) => rule === 'volume-restore-left-to-you')?.hint).toContain('ichor restore --volumes');
  expect(consents).toMatchObject([{ action: 'erase', subject: 'pvc/default/notes' }]);

  await (await elsewhere(world, { confirmed: ['erase:pvc/default/notes'] })).apply();

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'old' });
  expect(world.simulation.world().volumeSnapshots?.map(({ files }) => files['note'])).toContain('a day of work');
});

test.each([
  ['before the fetch', 'plan'],
  ['during the fetch', 'step-started'],
])('files that are written %s of a later run stay too', async (_, kind) => {
  const inside = await interruptedAtFetch();
  const world = await elsewhere(inside, {
    onEvent: (event) => event.kind === kind && setFiles(inside, NODE, FOLDER, { note: 'just written' }),
  });

  const { message } = await world.apply();

  expect(filesIn(world, NODE, FOLDER), message).toEqual({ note: 'just written' });
});

test('a directory that the plan cannot read is not taken for an empty one', async () => {
  const inside = await interruptedAtFetch();
  const { faults } = inside.simulation;
  const world = await elsewhere(inside, { onEvent: ({ kind }) => kind === 'step-started' && faults.clear() });
  setFiles(world, NODE, FOLDER, { note: 'a day of work' });
  faults.add({ machine: NODE, method: 'List', fault: { kind: 'refused', code: 'Internal', message: 'I/O error' } });

  await world.apply();

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'a day of work' });
  expect(await recordOf(world)).toBeDefined();
});

test('a run that fails before its wipe leaves nothing for a later PVC of that name', async () => {
  const inside = await withNotes();
  await passNight(inside, NODE);
  const failing = await elsewhere(inside, {
    onEvent: (event) => isAt('step-done', 'hold')(event) && failStore(inside, 'it is full'),
  });
  expect(await runConsenting(failing, operations.rebuild({ node: NODE }), signal)).toMatchObject({ exit: 3 });

  failStore(inside, undefined);
  await deleteVolume(inside);
  deployWithClaim(inside, NODE, 'notes', '2222');
  await inside.apply();

  expect([filesIn(inside, NODE, SUCCESSOR), await recordOf(inside)]).toEqual([{}, undefined]);
});

test.each([
  ['has no record yet', isAt('step-started', 'bootstrap-etcd'), false],
  ['has the record before its first add-on', isAt('step-started', 'install-addon'), true],
])('another computer finishes a rebuild whose new cluster %s', async (_, isMoment, isRecorded) => {
  const inside = await withNotes();
  await interrupt(inside, operations.rebuildAll(), isMoment);
  expect((await recordOf(inside).catch(() => undefined)) !== undefined).toBe(isRecorded);

  const world = await elsewhere(inside, {
    onEvent: (event) =>
      isAt('step-done', 'try-addon/volume-backup')(event) && deployWithClaim(inside, NODE, 'notes', '2222'),
  });
  const { message } = await world.apply();

  expect(filesIn(world, NODE, SUCCESSOR), message).toEqual({ note: 'old' });
});

test('a note that 0.9.0 has left is reported once, and restores nothing', async () => {
  const inside = await withNotes();
  await runConsenting(inside, operations.reset({ node: NODE, what: ['EPHEMERAL'] }), signal);

  const notes = createMemoryNotes();
  const restores = [{ claim: 'default/notes', history: '', after: 0 }];
  await notes.write('volume-restores', JSON.stringify({ v: 1, at: inside.clock.now(), restores }));
  const world = await elsewhere(inside, { notes });
  const warnings = async () => (await world.plan()).plan.findings.filter(({ message }) => message.includes('0.9.0'));

  expect(await warnings()).toMatchObject([{ hint: expect.stringMatching(/--volumes default\/notes --history \w{8}/) }]);
  await world.apply();

  expect([filesIn(world, NODE, FOLDER), await warnings()]).toEqual([{}, []]);
});
