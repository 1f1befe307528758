/** Which PVCs a restore takes, where they land, and what it does to their workloads, on simulated machines. */
import { expect, test } from 'vitest';
import { sleep } from '../../../../src/base/system.ts';
import { HISTORY_MARKS } from '../../../../src/catalog/features/volume-backup-script.ts';
import { listPlacedPods } from '../../../../src/kubernetes/drain/pods.ts';
import { listClaimUsers } from '../../../../src/kubernetes/volumes/local-path-claims.ts';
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
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { memoryVolumeBackups } from '../../../support/memory-volume-backups.ts';
import { noteDeletedClaim } from '../../../../src/kubernetes/volumes/stopped-workloads.ts';
import { unboundManifest } from '../../../../src/lifecycle/volume-backup/steps/bind-claims.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const CLAIMS = { apiVersion: 'v1', plural: 'persistentvolumeclaims', namespace: 'default' };

const VOLUMES = { apiVersion: 'v1', plural: 'persistentvolumes' };
const DEPLOYMENTS = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default' };

const restore = (volumes: string, more = {}) => operations.restoreVolumes({ volumes: [volumes], ...more });
const folderOf = (name: string) => `pvc-${name}_default_${name}`;
const noteOf = (world: OperatorWorld, name: string) => filesIn(world, NODE, folderOf(name))['note'];
const causesOf = async (world: OperatorWorld) =>
  (await world.status()).causes.filter(({ rule }) => /volume/.test(rule));

/** Applications whose note is their name, saved by a night. */
async function withSaved(...names: string[]) {
  const world = await backedUpWorld();
  for (const name of names) setFiles(world, NODE, deployWithClaim(world, NODE, name, name), { note: name });
  await passNight(world, NODE);

  return world;
}

/** The folder loses its files and its mark, as with its disk, and the application writes a new note. */
function startAfresh(world: OperatorWorld, name: string) {
  const marks = Object.entries(filesIn(world, NODE, HISTORY_MARKS)).filter(([folder]) => folder !== folderOf(name));

  setFiles(world, NODE, HISTORY_MARKS, Object.fromEntries(marks));
  setFiles(world, NODE, folderOf(name), { note: 'fresh' });
}

function remove(world: OperatorWorld, kind: typeof VOLUMES, name: string) {
  return world.withKubernetes(async ({ objects }) =>
    objects.remove({ ...kind, name }, (await objects.get({ ...kind, name }))?.metadata.uid ?? ''),
  );
}

function change(world: OperatorWorld, name: string, spec: object) {
  return world.withKubernetes(({ objects }) => objects.merge({ ...DEPLOYMENTS, name }, { spec }));
}

function putVolume(world: OperatorWorld, name: string, host: string, id: string) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [host] }];

  world.put(`/api/v1/persistentvolumes/${id}`, {
    metadata: { name: id, annotations: { 'pv.kubernetes.io/provisioned-by': 'rancher.io/local-path' } },
    spec: {
      claimRef: { name, namespace: 'default' },
      hostPath: { path: `/var/mnt/local-path-provisioner/${id}_default_${name}` },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  });
}

/** Runs the restore while local-path makes a folder on the node of the first pod that asks for `default/notes`. */
function restoreProvisioning(world: OperatorWorld, volumes: string) {
  return world.withKubernetes(async ({ objects }) => {
    const provision = async () => {
      await sleep(world.clock, 30_000);
      const pod = (await listPlacedPods(objects, {})).find(({ claims }) => claims.includes('notes'));
      if (pod?.node !== undefined) putVolume(world, 'notes', pod.node, 'pvc-new');
    };
    const [result] = await Promise.all([runConsenting(world, restore(volumes), signal), provision()]);

    return result;
  });
}

test('`all` restores what was lost with one consent, and names what it leaves out', async () => {
  const first = await withSaved('notes', 'wiki', 'sound', 'held', 'gone');
  expect(await runConsenting(first, restore('all'), signal)).toMatchObject({
    exit: 4,
    hint: expect.stringContaining('--time'),
  });

  for (const name of ['notes', 'wiki']) startAfresh(first, name);
  setFiles(first, NODE, folderOf('sound'), { ...filesIn(first, NODE, folderOf('sound')), note: 'newer' });
  await remove(first, CLAIMS, 'gone');
  await remove(first, VOLUMES, 'pvc-gone');
  await passNight(first, NODE);

  const refused = await first.using((opened) => opened.run(restore('all'), {}, signal));
  expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:pvc/all`') });

  const world = await operatorWorld(fileWithBackups(), { inside: first, confirmed: ['erase:pvc/all'] });
  const run = () => world.using((opened) => opened.run(restore('all'), {}, signal));
  expect(await run()).toMatchObject({ exit: 0, plan: { findings: [{ rule: 'volume-backups-unclaimed' }] } });
  expect(['notes', 'wiki', 'sound'].map((name) => noteOf(world, name))).toEqual(['notes', 'wiki', 'newer']);
  expect(await causesOf(world)).toMatchObject([{ rule: 'volume-backup-unclaimed', evidence: ['default/gone'] }]);

  for (const name of ['notes', 'held']) startAfresh(world, name);
  world.put('/api/v1/namespaces/default/pods/bare', {
    metadata: { name: 'bare', namespace: 'default' },
    spec: { containers: [{ name: 'a' }], volumes: [{ name: 'a', persistentVolumeClaim: { claimName: 'held' } }] },
  });
  expect(await run()).toMatchObject({ exit: 3, message: expect.stringContaining('default/held') });
  expect(['notes', 'held'].map((name) => noteOf(world, name))).toEqual(['notes', 'fresh']);
});

test('a history goes into another PVC, and stays that of its own', async () => {
  const world = await withSaved('notes');
  const [{ history = '' } = {}] = await memoryVolumeBackups(world.simulation).list(signal);
  deployWithClaim(world, NODE, 'scratch', 'scratch');

  const result = await runConsenting(world, restore('default/scratch', { histories: [history] }), signal);
  await passNight(world, NODE);

  const backups = await memoryVolumeBackups(world.simulation).list(signal);
  expect([result.exit, noteOf(world, 'scratch'), await causesOf(world)]).toEqual([0, 'notes', []]);
  expect(backups.find(({ claim }) => claim === 'default/scratch')?.history).not.toBe(history);
});

test('Ctrl-C starts no pod beside one that is still stopping', async () => {
  const first = await withSaved('notes');
  await change(first, 'notes', { template: { metadata: { annotations: { 'simulated/stops-after': '25' } } } });
  await first.withKubernetes(async ({ objects }) => {
    await listClaimUsers(objects, ['default/notes'], {});
    await sleep(first.clock, 10_000);
  });

  const stop = new AbortController();
  const world = await operatorWorld(fileWithBackups(), {
    inside: first,
    onEvent: (event) => {
      if (event.kind === 'step-done' && event.step === 'prove-store/w-1')
        void sleep(first.clock, 5_000).then(() => stop.abort());
    },
  });
  expect(await runConsenting(world, restore('default/notes'), stop.signal)).toMatchObject({ exit: 130 });

  const pods = await world.withKubernetes(({ objects }) => listClaimUsers(objects, ['default/notes'], {}));
  expect(pods.map(({ endsBy }) => endsBy)).toEqual([undefined, undefined]);
});

test('a store that takes no backup stops nothing', async () => {
  const first = await withSaved('notes');
  const world = await operatorWorld(fileWithBackups(), {
    inside: first,
    onEvent: (event) => event.kind === 'step-done' && event.step === 'fetch-volumes/w-1' && failStore(first, 'full'),
  });

  const { exit, outcomes } = await runConsenting(world, restore('default/notes'), signal);

  expect(exit).toBe(3);
  expect(outcomes.filter(({ kind }) => kind === 'done').map(({ step }) => step.kind)).toEqual(['fetch-volumes']);
});

test('a running Job is awaited before anything is stopped', async () => {
  const world = await withSaved('notes');
  const job = { apiVersion: 'batch/v1', plural: 'jobs', namespace: 'default', name: 'tick' };
  const spec = { containers: [{ name: 'a' }], volumes: [{ name: 'a', persistentVolumeClaim: { claimName: 'notes' } }] };
  world.put('/apis/batch/v1/namespaces/default/jobs/tick', { metadata: { name: 'tick' }, spec: {} });

  const [result, meanwhile] = await world.withKubernetes(async ({ objects }) => {
    const uid = (await objects.get(job))?.metadata.uid ?? '';
    const ownerReferences = [{ kind: 'Job', name: 'tick', uid, controller: true }];
    world.put('/api/v1/namespaces/default/pods/tick-a', { metadata: { name: 'tick-a', ownerReferences }, spec });

    const endJob = async () => {
      await sleep(world.clock, 120_000);
      const deployment = await objects.get({ ...DEPLOYMENTS, name: 'notes' });
      await objects.remove(job, uid);
      return deployment;
    };

    return Promise.all([runConsenting(world, restore('default/notes'), signal), endJob()]);
  });

  expect(result.exit, result.message).toBe(0);
  expect(meanwhile).toMatchObject({ spec: { replicas: 2 } });
});

test.each([
  ['cp-1', 0],
  ['no-such-node', 3],
])('a PVC whose node has left lands where its workload may run: %s', async (host, exit) => {
  const world = await withSaved('notes', 'wiki');
  await change(world, 'notes', {
    replicas: 0,
    template: { spec: { nodeSelector: { 'kubernetes.io/hostname': host } } },
  });
  await remove(world, VOLUMES, 'pvc-notes');
  putVolume(world, 'notes', 'retired', 'pvc-notes');
  setFiles(world, NODE, folderOf('wiki'), {});

  const result = await restoreProvisioning(world, 'all');

  expect(result.exit, result.message).toBe(exit);
  expect(filesIn(world, 'cp-1', 'pvc-new_default_notes')['note']).toBe(exit === 0 ? 'notes' : undefined);
  expect(noteOf(world, 'wiki')).toBe('wiki');
  expect((await causesOf(world)).some(({ rule }) => rule === 'volume-not-restored')).toBe(exit !== 0);
  await world.withKubernetes(async ({ objects }) => {
    expect(await objects.get({ ...CLAIMS, name: 'notes' })).toHaveProperty('spec', {});
    expect((await listPlacedPods(objects, {})).flatMap(({ claims }) => claims)).not.toContain('notes');
  });
});

test('no step of a restore runs for a PVC that gets no folder', async () => {
  const world = await withSaved('notes');
  await remove(world, VOLUMES, 'pvc-notes');
  putVolume(world, 'notes', 'retired', 'pvc-notes');

  const { exit, outcomes } = await runConsenting(world, restore('all'), signal);

  expect(exit).toBe(3);
  expect(outcomes.map(({ step }) => step.kind)).toEqual(['replace-claim', 'bind-claims', 'start-workloads']);
});

test.each(['apply', 'restore'])('%s creates the PVC again that a killed restore has deleted', async (command) => {
  const world = await withSaved('notes');
  await world.withKubernetes(async ({ objects }) => {
    const claim = await objects.get({ ...CLAIMS, name: 'notes' });
    const manifest = JSON.stringify(claim && unboundManifest(claim));
    await noteDeletedClaim(objects, { by: 'a', claim: 'default/notes', uid: claim?.metadata.uid ?? '', manifest }, {});
  });
  await remove(world, CLAIMS, 'notes');
  await remove(world, VOLUMES, 'pvc-notes');

  const result = await (command === 'apply' ? world.apply() : restoreProvisioning(world, 'all'));

  expect(result.exit, result.message).toBe(0);
  expect(await world.withKubernetes(({ objects }) => objects.get({ ...CLAIMS, name: 'notes' }))).toBeDefined();
  expect((await world.plan()).plan.steps).toEqual([]);
});

test('status names the PVCs of a dead node, with the ages of their backups', async () => {
  const world = await withSaved('notes');
  world.simulation.fault(NODE, { kind: 'dead' });

  expect(await causesOf(world)).toMatchObject([
    {
      rule: 'volumes-on-dead-node',
      nodes: [NODE],
      evidence: [expect.stringMatching(/^default\/notes \(backup (\d+|less than a) minutes? old\)/)],
    },
  ]);
});
