/** An automatic restore brings back the newest files of that PVC. */
import { expect, test } from 'vitest';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { restoreVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import { deployWithClaim, filesIn, passNight, setFiles } from '../../../support/backed-up-volumes.ts';
import { backedUpOnDataDisk, deleteVolume, FOLDER, NODE, unplugDisk, withDisk } from '../../../support/data-disk.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const { signal } = new AbortController();
const SUCCESSOR = 'pvc-2222_default_notes';

async function applyAfterDiskLoss(inside: OperatorWorld) {
  await unplugDisk(inside);

  const world = await operatorWorld(withDisk('NEW'), { inside });
  const { findings } = (await world.plan()).plan;
  const { message } = await world.apply();

  return { findings, message };
}

test.each([
  ['that has a backup', FOLDER],
  ['that was created again since the last backup', 'pvc-3333_default_notes'],
])('the files of a PVC %s come back from the disk on which they have outlived the cluster', async (_, folder) => {
  const inside = await backedUpOnDataDisk();
  setFiles(inside, NODE, FOLDER, {});
  setFiles(inside, NODE, folder, { note: 'today' });
  await runConsenting(inside, operations.reset({ node: 'cp-1', what: ['EPHEMERAL'], graceful: false }), signal);

  const world: OperatorWorld = await operatorWorld(withDisk('OLD'), {
    inside,
    onEvent(event) {
      if (event.kind === 'step-done' && event.step === 'try-addon/volume-backup')
        deployWithClaim(world, NODE, 'notes', '2222');
    },
  });
  const result = await runConsenting(world, operations.rebuildAll(), signal);

  expect(result.message).toContain('restored default/notes');
  expect(filesIn(world, NODE, SUCCESSOR)).toEqual({ note: 'today' });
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
