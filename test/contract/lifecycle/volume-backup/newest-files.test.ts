/** An automatic restore brings back the newest files of that PVC, and replaces none that were written since without a consent. */
import { expect, test } from 'vitest';
import { sleep } from '../../../../src/base/system.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { restoreVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import {
  backedUpWorld,
  deployWithClaim,
  filesIn,
  fileWithBackups,
  passNight,
  setFiles,
} from '../../../support/backed-up-volumes.ts';
import { FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const FOLDER = 'pvc-1111_default_notes';
const SUCCESSOR = 'pvc-2222_default_notes';

function withDisk(serial: string): string {
  const volumes = `volumes: { local-path-provisioner: { minSize: 1GiB, disk: { serial: ${serial} } } }`;

  return fileWithBackups('', FILE.replace('w-1: {', `w-1: { ${volumes},`));
}

/** The PVC lies on a data disk, and last night's backup has `good`. The machine has a spare disk. */
async function backedUpOnDataDisk(): Promise<OperatorWorld> {
  const spare = { name: 'nvme0n1', serial: 'NEW', sizeBytes: 2 ** 37, transport: 'nvme' } as const;
  const machine: WorldOptions['machine'] = (made) => ({ ...made, disks: [...made.disks, spare] });
  const world = await backedUpWorld(withDisk('OLD'), { machine });
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'good' });
  await passNight(world, NODE);

  return world;
}

function deleteFirstVolume(world: OperatorWorld): Promise<void> {
  const volume = { apiVersion: 'v1', plural: 'persistentvolumes', name: 'pvc-1111' };

  return world.withKubernetes(async ({ objects }) =>
    objects.remove(volume, String((await objects.get(volume))?.metadata['uid'])),
  );
}

async function applyAfterDiskLoss(inside: OperatorWorld) {
  inside.simulation.fault(NODE, { kind: 'disk-missing', disk: 'sdb' });
  inside.simulation.fault(NODE, { kind: 'restart' });
  await inside.clock.run(sleep(inside.clock, 10 * 60_000));

  const world = await operatorWorld(withDisk('NEW'), { inside });
  const { findings } = (await world.plan()).plan;
  const { message } = await world.apply();

  return { findings, message };
}

test('files that have outlived the cluster on their disk come back, and not those of the last backup', async () => {
  const inside = await backedUpOnDataDisk();
  setFiles(inside, NODE, FOLDER, { note: 'today' });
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
  await deleteFirstVolume(world);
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
  await deleteFirstVolume(world);
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes', '2222'), { note: 'another application' });

  const { findings, message } = await applyAfterDiskLoss(world);

  expect(filesIn(world, NODE, SUCCESSOR), message).toEqual({});
  expect(findings.find(({ rule }) => rule === 'volume-restore-left-to-you')?.message).toContain('an earlier PVC');
});

test('a later run replaces no files that were written after an interrupted one', async () => {
  const inside = await backedUpWorld();
  setFiles(inside, NODE, deployWithClaim(inside, NODE, 'notes'), { note: 'old' });

  const stop = new AbortController();
  const world = await operatorWorld(fileWithBackups(), {
    inside,
    notes: createMemoryNotes(),
    onEvent: (event) => event.kind === 'step-started' && event.step?.startsWith('fetch-volumes') && stop.abort(),
  });
  expect(await runConsenting(world, operations.rebuild({ node: NODE }), stop.signal)).toMatchObject({ exit: 130 });

  setFiles(world, NODE, FOLDER, { note: 'a day of work' });

  const { findings } = (await world.plan()).plan;
  await world.apply();

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'a day of work' });
  expect(findings.find(({ rule }) => rule === 'volume-restore-left-to-you')?.hint).toContain('ichor restore --volumes');
});
