/** No empty cluster takes the place of one that has a backup, or whose restore was interrupted. */
import { describe, expect, test } from 'vitest';
import type { ListedBackup } from '../../../../src/backup/names.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import type { Notes } from '../../../../src/store/notes.ts';
import type { Shape } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { createMemoryDatabaseFile } from '../../../support/memory-store.ts';

const { signal } = new AbortController();

function memoryNotes(): Notes {
  const texts = new Map<string, string>();
  return { read: async (name) => texts.get(name), write: async (name, text) => void texts.set(name, text) };
}

/** A cluster that is up, and the computer from which it is run. */
async function running(shape: Shape) {
  const backups: ListedBackup[] = [];
  const computer = { notes: memoryNotes(), listBackups: async () => backups };
  const world = await operatorWorld(shape, computer);
  expect(await world.apply()).toMatchObject({ exit: 0 });

  const command = (options: WorldOptions = {}) => operatorWorld(shape, { inside: world, ...computer, ...options });
  const run = async (operation: Operation, options: WorldOptions = {}, stop = signal) =>
    (await command(options)).using((opened) => opened.run(operation, {}, stop));
  const backUp = () =>
    backups.unshift({ name: 'b', location: 'b.tar', sizeBytes: 1, source: 'ichor', takenAt: world.clock.now() - 1 });
  const { name, nodes } = world.cluster;

  return {
    world,
    command,
    run,
    backUp,
    consent: `forget:${name}/etcd`,
    erasures: nodes.flatMap((node) => [`erase:${node.name}`, `erase:${node.name}/etcd`]),
    destruction: [`destroy:${name}/system-disks`, ...nodes.map((node) => `skip:way-back/${node.name}`)],
  };
}

async function expectRefusal(world: OperatorWorld, consent: string): Promise<void> {
  const births = world.births();
  const result = await world.apply();

  expect(result, result.message).toMatchObject({ exit: 4, error: { tokens: expect.arrayContaining([consent]) } });
  expect(world.births()).toBe(births);
}

const OTHER_COMPUTER: WorldOptions = { computer: 'ci', notes: memoryNotes(), listBackups: async () => [] };

describe.each([1, 3])('a restore of %i control planes that is stopped after its wipe', (controlPlanes) => {
  test('is named on any computer, keeps `apply` from starting etcd, and leaves nothing once it is finished', async () => {
    const { world, command, run, consent, erasures } = await running({ controlPlanes });
    const snapshot = createMemoryDatabaseFile('my backups/home.db');
    await world.ask('cp-1', (session) => snapshot.save(session.etcdSnapshot({})));
    const confirmed = ['overwrite:etcd', ...erasures];
    const stop = new AbortController();
    const onEvent: WorldOptions['onEvent'] = (event) => {
      if (event.kind === 'step-done' && event.step?.startsWith('reset-etcd')) stop.abort();
    };
    expect(await run(operations.restore({ snapshot }), { confirmed, onEvent }, stop.signal)).toMatchObject({
      exit: 130,
    });

    for (const computer of [{}, OTHER_COMPUTER]) {
      const { causes } = await (await command(computer)).status();
      expect(causes.map(({ remedy }) => remedy).join()).toContain("ichor restore 'my backups/home.db'");
    }

    await expectRefusal(await command(OTHER_COMPUTER), consent);
    expect(await run(operations.restore({ snapshot }), { confirmed })).toMatchObject({ exit: 0 });

    for (const computer of [{}, OTHER_COMPUTER])
      expect((await (await command(computer)).plan()).plan.findings.map(({ rule }) => rule)).not.toContain(
        'restore-unfinished',
      );
  });
});

test('a destroy or a rebuild exempts the next bring-up, and no later one', async () => {
  const { world, command, run, backUp, consent, erasures, destruction } = await running({ controlPlanes: 1 });
  const lose = async () => {
    const wipe = operations.reset({ node: 'cp-1', what: ['EPHEMERAL'], graceful: false });
    const result = await run(wipe, { confirmed: erasures });
    expect(result, result.message).toMatchObject({ exit: 0 });
  };
  backUp();

  expect(await run(operations.destroyAll(), { confirmed: destruction })).toMatchObject({ exit: 0 });
  expect(await (await command({ confirmed: erasures })).apply()).toMatchObject({ exit: 0 });
  await lose();
  await expectRefusal(await command(), consent);

  expect(await run(operations.rebuildAll(), { confirmed: destruction })).toMatchObject({ exit: 0 });
  await lose();
  await expectRefusal(await command(), consent);

  expect(await (await command({ confirmed: [consent] })).apply()).toMatchObject({ exit: 0 });
  expect(world.births()).toBe(4);
});

test.each([
  ['has its data', false],
  ['has lost it', true],
])(
  'a control plane that is away during the plan, and %s, needs the consent only for an empty etcd',
  async (_, isLost) => {
    const { world, command, run, backUp, consent, erasures } = await running({ controlPlanes: 1 });
    backUp();
    if (isLost)
      await run(operations.reset({ node: 'cp-1', what: ['EPHEMERAL'], graceful: false }), { confirmed: erasures });
    world.simulation.power('cp-1', 'off');

    const returning = await command({ onPlan: () => world.simulation.power('cp-1', 'on') });

    if (isLost) await expectRefusal(returning, consent);
    else expect(await returning.apply()).toMatchObject({ exit: 0 });
  },
);

describe('backups that cannot be listed', () => {
  const listBackups = () => Promise.reject(new Error('no such bucket'));
  const wipe = { verb: 'reset', node: 'cp-1', what: ['EPHEMERAL'], graceful: false } as const;
  const confirmed = ['erase:cp-1', 'erase:cp-1/etcd'];

  test('stop no bring-up with a new bundle, but the next one after the cluster is lost', async () => {
    let isNew = true;
    const bundleAge = { isNew: async () => isNew, markUsed: async () => void (isNew = false) };
    const world = await operatorWorld({ controlPlanes: 1 }, { listBackups, bundleAge, confirmed });
    expect(await world.apply()).toMatchObject({ exit: 0 });

    await world.work(wipe);

    await expectRefusal(world, `forget:${world.cluster.name}/etcd`);
  });

  test('stop a bring-up beside workers that have run, however new the bundle is', async () => {
    const bundleAge = { isNew: async () => true, markUsed: async () => undefined };
    const world = await operatorWorld({ controlPlanes: 1, workers: 1 }, { listBackups, bundleAge, confirmed });
    expect(await world.apply()).toMatchObject({ exit: 0 });

    await world.work(wipe);

    await expectRefusal(world, `forget:${world.cluster.name}/etcd`);
  });
});
