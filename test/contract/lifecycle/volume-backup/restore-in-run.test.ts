/** `apply` and `rebuild` bring back the PVCs that they lose, on simulated machines. */
import { expect, test } from 'vitest';
import { notesOf } from '../../../../src/app/views/plan-notes.ts';
import { risksOf } from '../../../../src/app/views/plan-risks.ts';
import { sleep } from '../../../../src/base/system.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/index.ts';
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
import { FILE } from '../../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import { at } from '../../../talos/lab/facts.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { createMemoryNotes } from '../../../support/memory-store.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const FOLDER = 'pvc-1111_default_notes';
const DEPLOYMENT = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default', name: 'notes' };

const rebuild = () => operations.rebuild({ node: NODE });
const noteOf = (world: OperatorWorld) => filesIn(world, NODE, FOLDER)['note'];
const again = (inside: OperatorWorld, options: WorldOptions) =>
  operatorWorld(fileWithBackups(), { inside, notes: createMemoryNotes(), ...options });
const preview = async (world: OperatorWorld, operation: Operation = rebuild()) =>
  (await world.using((opened) => opened.preview(operation, signal))).plan;
const replicas = async (world: OperatorWorld) =>
  at(await world.withKubernetes(({ objects }) => objects.get(DEPLOYMENT)), 'spec', 'replicas');

async function withNotes({ text = fileWithBackups(), isSaved = true, options = {} } = {}) {
  const world = await backedUpWorld(text, options);
  setFiles(world, NODE, deployWithClaim(world, NODE, 'notes'), { note: 'first' });
  if (isSaved) await passNight(world, NODE);
  setFiles(world, NODE, FOLDER, { note: 'latest' });

  return world;
}

test.each([true, false])(
  'a rebuilt node gets its files back before its pods start (saved before: %s)',
  async (isSaved) => {
    const first = await withNotes({ isSaved });
    const plan = await preview(first);
    const done: string[] = [];
    const world = await again(first, {
      onEvent: (event) => event.kind === 'step-done' && done.push(String(event.step)),
    });

    const result = await runConsenting(world, rebuild(), signal);

    expect(plan.steps.at(-1)).toMatchObject({ kind: 'restore-volumes', args: { claims: ['default/notes'] } });
    expect(result.exit, result.message).toBe(0);
    expect(
      done.map((id) => id.replace(/\/.*/, '')).filter((kind) => /workloads|reset|swap|replaced/.test(kind)),
    ).toEqual(['hold-workloads', 'reset-node', 'stop-workloads', 'swap-volumes', 'start-workloads']);
    expect([noteOf(world), await replicas(world)]).toEqual(['latest', 2]);
    expect(result.causes?.map(({ rule }) => rule)).not.toContain('volume-not-restored');
    expect((await world.plan()).plan.steps).toEqual([]);
  },
);

test('a new data disk takes one edit and one apply', async () => {
  const withDisk = (serial: string) =>
    fileWithBackups(
      '',
      FILE.replace(
        'w-1: {',
        `w-1: { volumes: { local-path-provisioner: { minSize: 1GiB, disk: { serial: ${serial} } } },`,
      ),
    );
  const spare = { name: 'nvme0n1', serial: 'NEW', sizeBytes: 2 ** 37, transport: 'nvme' } as const;
  const machine: WorldOptions['machine'] = (made) => ({ ...made, disks: [...made.disks, spare] });
  const first = await withNotes({ text: withDisk('OLD'), options: { machine } });
  first.simulation.fault(NODE, { kind: 'disk-missing', disk: 'sdb' });
  first.simulation.fault(NODE, { kind: 'restart' });
  await first.clock.run(sleep(first.clock, 10 * 60_000));

  const world = await operatorWorld(withDisk('NEW'), { inside: first });
  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  expect([noteOf(world), await replicas(world)]).toEqual(['first', 2]);
});

test('two volumes that trade space are saved, recreated and restored by one apply', async () => {
  const withSizes = (scratch: number, data: number) =>
    fileWithBackups(
      '',
      FILE.replace(
        'w-1: {',
        `w-1: { volumes: { scratch: { size: ${scratch}GiB, disk: { serial: DATA } }, local-path-provisioner: { size: ${data}GiB, disk: { serial: DATA } } },`,
      ),
    );
  const disk = { name: 'nvme0n1', serial: 'DATA', sizeBytes: 100 * 2 ** 30, transport: 'nvme' } as const;
  const machine: WorldOptions['machine'] = (made) => ({
    ...made,
    disks: [...made.disks.filter(({ serial }) => serial !== 'DATA'), disk],
  });
  const world = await operatorWorld(withSizes(55, 40), {
    inside: await withNotes({ text: withSizes(30, 69), options: { machine } }),
  });
  expect(JSON.stringify(await preview(world, operations.apply()))).not.toContain('is in use by');

  const result = await runConsenting(world, operations.apply(), signal);

  expect(result.exit, result.message).toBe(0);
  expect(result.outcomes.map(({ step }) => step.kind)).toContain('drop-volumes');
  expect([noteOf(world), await replicas(world)]).toEqual(['latest', 2]);
});

function withDataVolume(sizeGib: number): string {
  const volumes = `volumes: { local-path-provisioner: { size: ${sizeGib}GiB, disk: { serial: DATA } } },`;
  return fileWithBackups('', FILE.replace('w-1: {', `w-1: { ${volumes}`));
}

test('a volume shrinks under an application that the plan stops', async () => {
  const world = await operatorWorld(withDataVolume(20), { inside: await withNotes({ text: withDataVolume(40) }) });

  const result = await runConsenting(world, operations.apply(), signal);

  expect(result.exit, result.message).toBe(0);
  expect([noteOf(world), await replicas(world)]).toEqual(['latest', 2]);
});

test('a volume does not shrink under an application that the plan leaves running', async () => {
  const world = await operatorWorld(withDataVolume(20), { inside: await withNotes({ text: withDataVolume(40) }) });
  const owner = { apiVersion: 'example.com/v1', kind: 'Notebook', name: 'notes', uid: '1', controller: true };
  await world.withKubernetes(({ objects }) => objects.merge(DEPLOYMENT, { metadata: { ownerReferences: [owner] } }));

  const result = await runConsenting(world, operations.apply(), signal);

  expect(result).toMatchObject({
    exit: 4,
    outcomes: [],
    message: expect.stringContaining('is in use by default/notes'),
  });
});

test('an apply that installs a blank machine restores the PVCs of its node', async () => {
  const world = await withNotes();
  await runConsenting(world, operations.reset({ node: NODE }), signal);
  expect(noteOf(world)).toBeUndefined();

  const result = await runConsenting(world, operations.apply(), signal);

  expect(result.exit, result.message).toBe(0);
  expect([noteOf(world), await replicas(world)]).toEqual(['latest', 2]);
});

test('after a rebuild of the cluster, what the application has written meanwhile is saved first', async () => {
  const first = await withNotes();
  const world: OperatorWorld = await again(first, {
    onEvent(event) {
      if (event.kind !== 'step-done' || event.step !== 'try-addon/volume-backup') return;
      setFiles(world, 'cp-1', deployWithClaim(world, 'cp-1', 'notes', '2222'), { note: 'fresh' });
    },
  });

  const result = await runConsenting(world, operations.rebuildAll(), signal);

  expect(result.exit, result.message).toBe(0);
  expect(filesIn(world, 'cp-1', 'pvc-2222_default_notes')).toEqual({ note: 'latest' });
  expect(world.simulation.world().volumeSnapshots?.map(({ files }) => files['note'])).toContain('fresh');
});

test('the next apply restores what an interrupted run has lost, and a watcher does not', async () => {
  const stop = new AbortController();
  const world = await again(await withNotes(), {
    onEvent: (event) => event.kind === 'step-started' && event.step?.startsWith('fetch-volumes') && stop.abort(),
  });
  expect(await runConsenting(world, rebuild(), stop.signal)).toMatchObject({ exit: 130 });
  expect(await replicas(world)).toBe(2);

  await world.using((opened) => opened.run(convergeUnattended('all', true), {}, signal));
  expect(noteOf(world)).toBeUndefined();

  expect(await world.apply()).toMatchObject({ exit: 0 });
  expect(noteOf(world)).toBe('latest');
});

test('a run that fails before its wipe starts the workloads again, and leaves no restore due', async () => {
  const first = await withNotes();
  const world = await again(first, {
    onEvent: (event) => event.kind === 'step-done' && event.step?.startsWith('hold') && failStore(first, 'it is full'),
  });

  expect(await runConsenting(world, rebuild(), signal)).toMatchObject({ exit: 3 });

  expect([noteOf(world), await replicas(world)]).toEqual(['latest', 2]);
  expect((await preview(world, operations.apply())).steps.map(({ kind }) => kind)).not.toContain('restore-volumes');
});

test('the consent to skip leaves the PVCs empty, and a destroy plans no restore', async () => {
  const world = await again(await withNotes(), { confirmed: ['skip:volume-restore'] });
  const destroy = await preview(await again(world, { confirmed: [] }), operations.destroyAll({}));

  expect(await runConsenting(world, rebuild(), signal)).toMatchObject({ exit: 0 });

  expect(noteOf(world)).toBeUndefined();
  expect(destroy.steps.map(({ kind }) => kind)).not.toContain('restore-volumes');
});

test('a PVC that was left empty still counts as saved', async () => {
  const world = await again(await withNotes(), { confirmed: ['skip:volume-restore'] });
  await runConsenting(world, rebuild(), signal);

  const { evidence } = await world.using((opened) => opened.status(signal, { upkeep: { isSummarized: true } }));

  expect(evidence.backupSummary).toMatchObject({ claims: 1, savedClaims: 1 });
});

test.each([
  [
    'an operator owns its workload',
    (world: OperatorWorld) => {
      const ownerReferences = [{ apiVersion: 'a/v1', kind: 'Database', name: 'notes', uid: 'a', controller: true }];
      return world.withKubernetes(({ objects }) => objects.merge(DEPLOYMENT, { metadata: { ownerReferences } }));
    },
  ],
  [
    'its workload has a live replica elsewhere',
    async (world: OperatorWorld) => {
      await world.withKubernetes(async ({ objects }) => {
        const [pod] = await objects.list({ apiVersion: 'v1', plural: 'pods', namespace: 'default' });

        world.put(`/api/v1/namespaces/default/pods/${pod?.metadata.name}`, {
          ...pod,
          spec: { nodeName: 'cp-1', containers: [{ name: 'a' }] },
        });
        await sleep(world.clock, 30_000);
      });
    },
  ],
])('a PVC is named with its command, and left out, if %s', async (_, arrange) => {
  const world = await withNotes();
  await arrange(world);

  const { steps, findings } = await preview(world);

  expect(steps.filter(({ kind }) => /hold|restore/.test(kind))).toEqual([]);
  expect(findings.find(({ rule }) => rule === 'volume-restore-left-to-you')?.hint).toMatch(
    /ichor restore --volumes default\/notes --history \w{8}/,
  );
});

test('a PVC that no longer fits is left out, and fails no run', async () => {
  const first = await withNotes();
  const inflate = () =>
    first.simulation.act(NODE, (turn) => {
      const summary = { total_bytes_processed: 2 ** 50 };
      const volumeSnapshots = (turn.world.volumeSnapshots ?? []).map((snapshot) => ({
        ...snapshot,
        fields: { ...snapshot.fields, summary },
      }));
      turn.world = { ...turn.world, volumeSnapshots };
    });
  const world = await again(first, { onEvent: (event) => event.kind === 'step-done' && inflate() });

  const result = await runConsenting(world, rebuild(), signal);

  expect(result).toMatchObject({ exit: 0, hint: expect.stringContaining('--volumes default/notes --history') });
  expect([noteOf(world), await replicas(world)]).toEqual([undefined, 2]);
});

test.each([
  ['with', fileWithBackups(), 'backed up first'],
  ['without', `${FILE}\nfeatures: { local-path: { install: true } }\n`, 'no known backup'],
])('a plan has a row for each PVC that it erases, %s the feature', async (_, text, note) => {
  const world = await backedUpWorld(text);
  for (const name of ['notes', 'wiki']) setFiles(world, NODE, deployWithClaim(world, NODE, name, name), { name });

  const seen = await world.using((opened) => opened.preview(rebuild(), signal));

  const rows = risksOf({ ...seen, cluster: world.cluster }).erased.flatMap(({ losses }) => losses);
  expect(rows.filter((row) => row.includes('default/'))).toEqual([
    `PVC default/notes (${note})`,
    `PVC default/wiki (${note})`,
  ]);
});

test('a PVC that is backed up first has its row among the erased data, and no note', async () => {
  const world = await withNotes();
  const { observation } = await world.plan();
  const view = { plan: await preview(world), cluster: world.cluster, observation };

  expect(
    risksOf(view)
      .erased.flatMap(({ losses }) => losses)
      .join(),
  ).toContain('default/notes');
  expect(notesOf(view).filter(({ rule }) => rule.startsWith('volumes-'))).toEqual([]);
});
