/** `status` fails for a PVC that has lost its files, until somebody restores it or accepts the loss. */
import { expect, test } from 'vitest';
import { sortConditions } from '../../../../src/app/views/conditions.ts';
import { worstOpenItem } from '../../../../src/health/open-item.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { restoreVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
import { runConsenting } from '../../../support/any-operation.ts';
import { deployWithClaim, failStore, filesIn, passNight, setFiles } from '../../../support/backed-up-volumes.ts';
import { backedUpOnDataDisk, blankDisk, FOLDER, NODE, unplugDisk, withDisk } from '../../../support/data-disk.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';

const { signal } = new AbortController();
const DEPLOYMENT = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default', name: 'notes' };

const skipping = (inside: OperatorWorld, options: WorldOptions = {}, serial = 'OLD') =>
  operatorWorld(withDisk(serial), { inside, confirmed: ['skip:volume-restore'], ...options });
const lossOf = async (world: OperatorWorld) =>
  (await world.status()).causes.find(({ rule }) => rule === 'volume-not-restored');
const countBackups = ({ simulation }: OperatorWorld) => simulation.world().volumeSnapshots?.length;

async function startedAfresh(): Promise<OperatorWorld> {
  const world = await backedUpOnDataDisk();
  blankDisk(world);
  setFiles(world, NODE, FOLDER, { note: 'fresh' });

  return world;
}

test('a loss fails status until it is accepted, which deletes no backup and is planned once', async () => {
  const world = await startedAfresh();
  const backups = countBackups(world);
  expect(worstOpenItem(await world.status())).toMatchObject({ severity: 'error', word: 'data not restored' });

  expect(await (await skipping(world)).apply()).toMatchObject({ exit: 0, message: expect.stringContaining('is up') });

  expect(worstOpenItem(await world.status())).toBeUndefined();
  expect([countBackups(world), filesIn(world, NODE, FOLDER)]).toEqual([backups, { note: 'fresh' }]);
  expect((await (await skipping(world)).plan()).plan.steps).toEqual([]);
});

test('the next loss is reported again, with the command for the newer files', async () => {
  const world = await startedAfresh();
  await (await skipping(world)).apply();
  await passNight(world, NODE);
  blankDisk(world);

  const [command] = (await lossOf(world))?.commands ?? [];
  const histories = command?.argv.slice(-1) ?? [];
  await runConsenting(world, restoreVolumes({ volumes: ['default/notes'], histories }), signal);

  expect(filesIn(world, NODE, FOLDER)).toEqual({ note: 'fresh' });
});

test('files that were emptied and written again are not covered by the earlier acceptance', async () => {
  const world = await backedUpOnDataDisk();
  setFiles(world, NODE, FOLDER, {});
  await (await skipping(world)).apply();
  setFiles(world, NODE, FOLDER, { note: 'again' });
  await passNight(world, NODE);

  blankDisk(world);

  expect(await lossOf(world)).toMatchObject({ severity: 'error' });
});

test('a run that erases PVCs accepts only their loss', async () => {
  const inside = await backedUpOnDataDisk();
  setFiles(inside, 'cp-1', deployWithClaim(inside, 'cp-1', 'wiki', '4444'), { page: 'one' });
  await passNight(inside, 'cp-1');
  setFiles(inside, 'cp-1', 'pvc-4444_default_wiki', {});
  await unplugDisk(inside);

  const world = await skipping(inside, {}, 'NEW');
  await world.apply();

  expect((await lossOf(world))?.summary).toMatch(/^[^;]*default\/wiki[^;]*$/);
});

test('a run that fails before its wipe accepts nothing', async () => {
  const inside = await backedUpOnDataDisk();
  failStore(inside, 'it is full');
  const result = await runConsenting(await skipping(inside), operations.rebuildAll(), signal);
  expect(result.exit, result.message).toBe(3);

  failStore(inside, undefined);
  await inside.apply();
  blankDisk(inside);

  expect(await lossOf(inside)).toMatchObject({ severity: 'error' });
});

test('a PVC that its application refills stays a warning', async () => {
  const world = await startedAfresh();
  const ownerReferences = [{ apiVersion: 'a/v1', kind: 'Database', name: 'notes', uid: 'a', controller: true }];
  await world.withKubernetes(({ objects }) => objects.merge(DEPLOYMENT, { metadata: { ownerReferences } }));

  expect(await lossOf(world)).toMatchObject({ severity: 'warning' });
});

test('a missing disk is one cause, and no failure of the feature that uses it', async () => {
  const world = await backedUpOnDataDisk();
  await unplugDisk(world);

  const { conditions, causes } = await world.status();

  expect(conditions.find(({ name }) => name === 'feature-local-path')?.state).toBe('failed');
  expect(sortConditions(conditions, causes).wrong.filter(({ state }) => state === 'failed')).toEqual([]);
});

test('a disk that is only missing gets no advice to restore, and its PVCs cannot be given up', async () => {
  const world = await backedUpOnDataDisk();
  await unplugDisk(world);

  const { causes } = await world.status();
  const { steps } = (await (await skipping(world)).plan()).plan;

  expect(causes.find(({ rule }) => rule === 'volume-without-disk')?.remedy).toMatch(/default\/notes \(last backup/);
  expect(JSON.stringify(causes)).not.toMatch(/restore --volumes|skip:volume-restore/);
  expect(steps.map(({ kind }) => kind)).not.toContain('accept-losses');
});
