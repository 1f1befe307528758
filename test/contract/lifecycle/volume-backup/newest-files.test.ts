/** An automatic restore brings back the newest files of that PVC. */
import { expect, test } from 'vitest';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { restoreVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import { failStore, deployWithClaim, filesIn, passNight, setFiles } from '../../../support/backed-up-volumes.ts';
import {
  blankDisk,
  backedUpOnDataDisk,
  deleteVolume,
  FOLDER,
  NODE,
  unplugDisk,
  withDisk,
} from '../../../support/data-disk.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';

const { signal } = new AbortController();
const SUCCESSOR = 'pvc-2222_default_notes';

async function applyAfterDiskLoss(inside: OperatorWorld) {
  await unplugDisk(inside);

  const world = await operatorWorld(withDisk('NEW'), { inside });
  const { findings } = (await world.plan()).plan;
  const { message, causes } = await world.apply();

  return { findings, message, causes };
}

const loseControlPlane = (world: OperatorWorld) =>
  runConsenting(world, operations.reset({ node: 'cp-1', what: ['EPHEMERAL'], graceful: false }), signal);

/** GitOps creates the PVC with this id. `onEvent` can stop the run. */
async function rebuild(
  inside: OperatorWorld,
  id: string,
  onEvent?: (event: RunEvent, stop: AbortController) => unknown,
) {
  const stop = new AbortController();
  const world = await operatorWorld(withDisk('OLD'), {
    inside,
    onEvent(event) {
      if (event.kind === 'step-done' && event.step === 'try-addon/volume-backup')
        deployWithClaim(inside, NODE, 'notes', id);
      onEvent?.(event, stop);
    },
  });

  return runConsenting(world, operations.rebuildAll(), stop.signal);
}

async function recreate(world: OperatorWorld): Promise<void> {
  setFiles(world, NODE, FOLDER, {});
  setFiles(world, NODE, 'pvc-3333_default_notes', { note: 'today' });
  await loseControlPlane(world);
}

test.each<[string, (world: OperatorWorld) => Promise<unknown>]>([
  [
    'it has a backup',
    (world) => {
      setFiles(world, NODE, FOLDER, { note: 'today' });
      return loseControlPlane(world);
    },
  ],
  ['it was created again since the last backup', recreate],
  [
    'its node is in maintenance mode too',
    async (world) => {
      await recreate(world);
      await runConsenting(world, operations.reset({ node: NODE, graceful: false }), signal);
    },
  ],
  [
    'the rebuild is interrupted',
    async (world) => {
      await recreate(world);
      await rebuild(
        world,
        '2222',
        ({ kind, step }, stop) => kind === 'step-done' && step?.startsWith('bootstrap') && stop.abort(),
      );
    },
  ],
  [
    'an earlier restore got no closing backup',
    async (world) => {
      await loseControlPlane(world);
      await rebuild(
        world,
        '3333',
        ({ kind, step }) => kind === 'step-done' && step === 'start-workloads' && failStore(world, 'full'),
      );
      failStore(world, undefined);
      setFiles(world, NODE, 'pvc-3333_default_notes', { note: 'today' });
      await loseControlPlane(world);
    },
  ],
])('the files of a PVC come back from the disk on which they have outlived the cluster, if %s', async (_, arrange) => {
  const world = await backedUpOnDataDisk();
  await arrange(world);

  const result = await rebuild(world, '2222');

  expect(result.message).toContain('restored default/notes');
  expect(filesIn(world, NODE, SUCCESSOR)).toEqual({ note: 'today' });
});

test.each([
  ['stays reported', [], ['volume-not-restored']],
  ['that was accepted stays settled', ['skip:volume-restore'], []],
])('a loss before the files that a run restores %s', async (_, confirmed, rules) => {
  const world = await backedUpOnDataDisk();
  blankDisk(world);
  setFiles(world, NODE, FOLDER, { note: 'empty database' });
  await passNight(world, NODE);
  await (await operatorWorld(withDisk('OLD'), { inside: world, confirmed })).apply();

  const { causes } = await applyAfterDiskLoss(world);

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'empty database' });
  expect(causes?.flatMap(({ rule, severity }) => (severity === 'error' ? rule : []))).toEqual(rules);
});

test('restored files survive a disk loss before the next night', async () => {
  const world = await backedUpOnDataDisk();
  const history = world.simulation
    .world()
    .volumeSnapshots?.flatMap(({ fields }) => /history=(\w{8})/.exec(JSON.stringify(fields))?.[1] ?? []);

  // The PVC is lost, and its application runs empty for a night.
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes', '2222'), { note: 'empty database' });
  await deleteVolume(world);
  await passNight(world, NODE);

  const restored = await runConsenting(
    world,
    restoreVolumes({ volumes: ['default/notes'], histories: history ?? [] }),
    signal,
  );
  expect(restored.exit, restored.message).toBe(0);

  const { message } = await applyAfterDiskLoss(world);

  expect(filesIn(world, NODE, SUCCESSOR), message).toEqual({ note: 'good' });
});

test('the files of a deleted PVC do not go into its successor', async () => {
  const world = await backedUpOnDataDisk();
  await deleteVolume(world);
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes', '2222'), { note: 'another application' });

  const { findings, message } = await applyAfterDiskLoss(world);

  expect(filesIn(world, NODE, SUCCESSOR), message).toEqual({});
  expect(findings.find(({ rule }) => rule === 'volume-restore-left-to-you')?.message).toContain('an earlier PVC');
});
