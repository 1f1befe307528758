/** The last copy of etcd × every operation of the registry: it is erased only after a verified backup, or by a consent that says so. */
import { buffer } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { verifySnapshot } from '../../../../src/backup/verify-snapshot.ts';
import { once } from '../../../../src/base/once.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { whyPlanIsStale, withoutPrecautions } from '../../../../src/lifecycle/core/plan/plan.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { anyOperation, OPERATION_NAMES, runConsenting } from '../../../support/any-operation.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { homeCluster } from '../../../support/home-cluster.ts';
import { createMemorySnapshots } from '../../../support/memory-store.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const KEEP = 'keep: { secrets: [a/b] }\n';
const FULL_DISK = { save: () => Promise.reject(new Error('the disk is full')) };
const forcedReset = (node = 'cp-1') => operations.reset({ node, graceful: false });

function cluster(controlPlanes: number, dead: readonly string[] = []) {
  const text = homeCluster({ controlPlanes, workers: 1 });
  const prepared = once(async () => {
    const world = await operatorWorld(text);
    expect(await world.apply()).toMatchObject({ exit: 0 });
    const snapshot = await world.ask('cp-1', (session) => buffer(session.etcdSnapshot({})));
    for (const node of dead) world.simulation.fault(node, { kind: 'dead' });
    await world.clock.advance(60_000);
    return { machines: saveWorld(world), snapshot };
  });

  return {
    snapshot: async () => (await prepared()).snapshot,
    open: async ({ confirmed = [], ...options }: WorldOptions = {}, more = '') =>
      operatorWorld(text + more, {
        inside: (await prepared()).machines(),
        confirmed: [...confirmed, ...dead.map((node) => `forget:${node}`)],
        ...options,
      }),
  };
}

const single = cluster(1);
const three = cluster(3);
const survivor = cluster(3, ['cp-2', 'cp-3']);

/** Stops at the moment at which no living machine has etcd data any more, so a backup that exists then was taken before. */
async function runUntilErased(world: OperatorWorld, operation: Operation) {
  const { simulation, clock } = world;
  const living = simulation.inspect().flatMap(({ name, power }) => (power ? name : []));
  const stop = new AbortController();
  let isErased = false;
  simulation.onChange(() => {
    isErased ||= living.every((name) => simulation.view(name).machine.installation?.etcd === undefined);
    if (isErased) stop.abort();
  });
  clock.setTimer(8 * 60_000, () => stop.abort());
  const result = await runConsenting(world, operation, stop.signal);

  return { ...result, isErased };
}

const preview = async (world: OperatorWorld, operation: Operation) =>
  (await world.using((opened) => opened.preview(operation, new AbortController().signal))).plan;

describe.each([
  ['the only control plane', single, ['forcedReset', 'rebuildAll', 'destroyAll', 'restore']],
  ['three control planes', three, ['rebuildAll', 'destroyAll', 'restore']],
  ['the survivor of three', survivor, ['forcedReset', 'rebuildAll', 'destroyAll', 'restore', 'recover']],
])('%s', (_, { open, snapshot }, erasing) => {
  test.each([...OPERATION_NAMES, 'forcedReset' as const])('%s', async (name) => {
    const operation = name === 'forcedReset' ? forcedReset() : anyOperation(name, 'cp-1', await snapshot());

    const unsaved = await runUntilErased(
      await open({ snapshots: FULL_DISK, rotates: name === 'rotate' ? 'talos-ca' : undefined }),
      operation,
    );

    expect(unsaved.isErased, unsaved.message).toBe(false);
    if (!erasing.includes(name)) return;

    expect(`${unsaved.message} ${unsaved.hint}`).toMatch(/disk is full.*skip:backup\/cp-1/);

    const snapshots = createMemorySnapshots();
    const world = await open({ snapshots });
    expect((await preview(world, operation)).steps.find(({ kind }) => kind !== 'probe-pods')?.kind).toBe('save-etcd');
    expect(await runUntilErased(world, operation)).toMatchObject({ isErased: true });
    expect(
      await verifySnapshot(
        snapshots.kept.map(({ bytes }) => bytes),
        'file',
      ),
    ).toMatchObject({ kind: 'whole' });

    const waived = await open({ snapshots: FULL_DISK, confirmed: ['skip:backup/cp-1'] });
    expect(await runUntilErased(waived, operation)).toMatchObject({ isErased: true });
    expect(JSON.stringify(waived.events)).toContain('continuing without a backup');
  });
});

test.each([
  ['reset', forcedReset()],
  ['destroy', operations.destroyAll()],
])(
  '%s wipes a damaged database with the usual consents, which say so, but not one that the network hides',
  async (_, operation) => {
    const damaged = await survivor.open();
    const cutOff = await survivor.open();
    for (const method of ['EtcdSnapshot', 'Read'])
      damaged.simulation.faults.add({ machine: 'cp-1', method, fault: { kind: 'end-stream', afterMessages: 9 } });
    const hidden = await operatorWorld(homeCluster({ workers: 1 }), {
      inside: cutOff,
      confirmed: ['forget:cp-2', 'forget:cp-3'],
      onEvent: ({ kind }) =>
        kind === 'plan' &&
        ['EtcdSnapshot', 'Read'].forEach((method) =>
          cutOff.simulation.faults.add({ machine: 'cp-1', method, fault: { kind: 'broken' } }),
        ),
    });

    const { isErased, plan } = await runUntilErased(damaged, operation);

    expect(isErased).toBe(true);
    expect(plan?.consents?.find(({ subject }) => subject === 'cp-1')?.loss).toContain('no backup if it cannot be read');
    expect(await runUntilErased(hidden, operation)).toMatchObject({ isErased: false, exit: 3 });
  },
);

test('a dry run lists the precautions that fit the wipe', async () => {
  const world = await three.open({}, `${KEEP}gates: { smoke: { command: [./smoke] } }\n`);
  const before = async (operation: Operation) =>
    (await preview(world, operation)).steps.flatMap(({ kind, node }) => (node === undefined ? kind : []));

  expect(await before(operations.destroyAll())).toEqual(['check-gates', 'save-etcd', 'save-kept-secrets']);
  expect(await before(operations.destroy({ node: 'w-1' }))).toEqual(['save-etcd']);
  expect(await before(forcedReset())).toEqual(['save-kept-secrets']);
  expect(await before(forcedReset('w-1'))).toEqual([]);
});

test('kept Secrets that cannot be saved hold only the wipe of their last copy, and only without the consent', async () => {
  const writeKept = FULL_DISK.save;
  const reset = async ({ open }: typeof single, confirmed: string[] = []) =>
    runUntilErased(await open({ writeKept, confirmed }, KEEP), forcedReset());

  expect(await reset(single)).toMatchObject({
    exit: 4,
    isErased: false,
    hint: expect.stringContaining('erase:kept-secrets'),
  });
  expect(await reset(single, ['erase:kept-secrets'])).toMatchObject({ isErased: true });
  expect(await reset(three)).toMatchObject({ exit: 0 });
});

test('a saved plan is compared without its backup step', async () => {
  const { plan } = await (await three.open({}, 'image: { extensions: [iscsi-tools] }\n')).plan();

  expect(plan.steps[1]?.kind).toBe('save-etcd');
  expect(whyPlanIsStale({ ...plan, steps: withoutPrecautions(plan.steps) }, plan)).toBeUndefined();
});

test('only apply and rebuild run their steps themselves', () => {
  const own = OPERATION_NAMES.filter((name) => anyOperation(name, 'cp-1', Buffer.alloc(0)).perform !== undefined);

  expect(own).toEqual(['apply', 'rebuild', 'rebuildAll']);
});
