/** The feature `volume-backup` in sequence with the commands that erase and restore PVCs, on simulated machines. */
import { describe, expect, test } from 'vitest';
import { advance, EMPTY_PROGRESS } from '../../../../src/app/views/progress.ts';
import { historiesOf, unrestoredHistory } from '../../../../src/backup/volumes/histories.ts';
import { sleep } from '../../../../src/base/system.ts';
import { RunLog } from '../../../../src/cli/terminal/run-log.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/index.ts';
import type { Operation } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { backUpVolumes } from '../../../../src/lifecycle/volume-backup/index.ts';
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
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { lintWith, rules } from '../../../support/linted.ts';
import { memoryVolumeBackups, passwordFileOf } from '../../../support/memory-volume-backups.ts';
import { at } from '../../../talos/lab/facts.ts';

const { signal } = new AbortController();
const NODE = 'w-1';
const DATA_VOLUME = `volumes:
  EPHEMERAL: { maxSize: 20GiB }
  local-path-provisioner: { maxSize: 5GiB, minSize: 1GiB, disk: system }
`;
const HOUR = 3_600_000;
const BACKUP_JOB = { apiVersion: 'batch/v1', plural: 'cronjobs', namespace: 'volume-backup', name: 'backup-w-1' };
const DEPLOYMENT = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default', name: 'notes' };

const restore = (more = {}) => operations.restoreVolumes({ volumes: ['default/notes'], ...more });
const restoreAll = () => restore({ volumes: ['all'] });
const wipe = () => operations.reset({ node: NODE, what: ['EPHEMERAL'] });
const run = (world: OperatorWorld, operation: Operation) => runConsenting(world, operation, signal);
const replicas = async (world: OperatorWorld) =>
  at(await world.withKubernetes(({ objects }) => objects.get(DEPLOYMENT)), 'spec', 'replicas');

async function volumeCauses(world: OperatorWorld) {
  return (await world.status()).causes.filter(({ rule }) => /volume|backup/.test(rule));
}

/** An application with one note, which a night has saved. */
async function withNotes(text = fileWithBackups()) {
  const world = await backedUpWorld(text);
  const folder = deployWithClaim(world, NODE, 'notes');
  setFiles(world, NODE, folder, { note: 'first' });
  await passNight(world, NODE);

  const files = () => filesIn(world, NODE, folder);
  const write = (note: string) => setFiles(world, NODE, folder, { ...files(), note });
  return { world, folder, files, write };
}

test.each([
  ['no `backup`', '', true],
  ['a directory', 'backup: { to: backups }', true],
  ['a Service', 'backup: { to: s3://a/b, s3: { endpoint: "http://minio.minio.svc:9000" } }', true],
  ['the loopback address', 'backup: { to: s3://a/b, s3: { endpoint: "http://127.0.0.1:9000" } }', true],
  ['a store elsewhere', 'backup: { to: s3://a, s3: { endpoint: "https://nas.example" } }', false],
])('the store of the feature is checked: %s', async (_, backup, isError) => {
  const findings = await lintWith(`${backup}\nfeatures: { local-path: true, volume-backup: { install: true } }`);

  expect(rules(findings).includes('error feature-install')).toBe(isError);
});

test.each([
  ['alone', '', 'on'],
  ['beside a new schedule', 'schedule: "0 4 * * *"', 'on'],
  ['while it is off', '', 'off'],
] as const)('a node that is missing from the file keeps its backup job: %s', async (_, options, power) => {
  const world = await backedUpWorld();
  const outdated = await operatorWorld(fileWithBackups(options, FILE.replace(/^ {2}w-1:.*\n/m, '')), { inside: world });
  const readJob = () => world.withKubernetes(({ objects }) => objects.get(BACKUP_JOB));
  const before = await readJob();
  if (power === 'off') world.simulation.power(NODE, 'off');

  const { plan, exit } = await outdated.apply();

  expect(plan?.findings.map(({ rule }) => rule)).toEqual(
    expect.arrayContaining(['node-unnamed', 'volume-backup-held']),
  );
  expect(exit).not.toBe(0);
  expect(at(before, 'spec', 'schedule')).toBe('0 3 * * *');
  expect(at(await readJob(), 'spec')).toEqual(at(before, 'spec'));
  if (power === 'on') expect((await world.plan()).plan.steps).toEqual([]);
});

test('a mistyped MAC of the only control plane plans no add-on, which could only wait', async () => {
  const mistyped = fileWithBackups().replace('00:23:24:00:00:11', '00:23:24:00:00:99');
  const world = await operatorWorld(mistyped, { inside: await backedUpWorld() });

  const { plan, exit } = await world.apply();

  expect(plan?.findings.map(({ rule }) => rule)).toContain('identity-mismatch');
  expect([exit, plan?.steps]).toEqual([4, []]);
});

describe('the password', () => {
  test('is created only by hand, and an unattended run names that command', async () => {
    const first = await backedUpWorld(FILE);
    const world = await operatorWorld(fileWithBackups(), { inside: first });

    const unattended = await world.using((opened) => opened.run(convergeUnattended('all', true), {}, signal));

    expect(unattended.message).toContain('only `ichor apply`');
    expect(passwordFileOf(world.simulation).password).toBeUndefined();
    expect(await world.apply()).toMatchObject({ exit: 0, saved: [{ path: 'volume-backup.sops.yaml' }] });
    expect((await world.plan()).plan.steps).toEqual([]);
  });

  test('is to be committed, which the run says at once and again at its end', async () => {
    const world = await operatorWorld(fileWithBackups(), { inside: await backedUpWorld(FILE) });

    const { saved } = await world.apply();

    let progress = EMPTY_PROGRESS;
    const log = world.events.map((event) => new RunLog().lineOf(event, (progress = advance(progress, event))));
    expect(log.join('\n')).toContain('✓ cluster  wrote volume-backup.sops.yaml, which you must commit');
    expect(saved?.[0]?.safeguard).toMatch(/^Commit volume-backup\.sops\.yaml/);
  });

  test('comes back from the cluster, and is never replaced while backups need it', async () => {
    const { world } = await withNotes();
    const file = passwordFileOf(world.simulation);

    file.password = undefined;
    expect(await run(world, operations.rebuildAll())).toMatchObject({
      exit: 4,
      hint: expect.stringContaining('restores the file from the cluster'),
    });

    await world.apply();
    expect(file.password).toBe('sample');

    file.password = undefined;
    await world.withKubernetes(async ({ objects }) => {
      const address = { apiVersion: 'v1', plural: 'secrets', namespace: 'volume-backup', name: 'volume-backup' };
      await objects.remove(address, (await objects.get(address))?.metadata.uid ?? '');
    });
    expect((await world.apply()).hint).toContain('Ichor did not create a new password');
    expect(file.password).toBeUndefined();
  });
});

describe('a restore', () => {
  test('needs its consent, takes the backup of a time, and leaves etcd and the replicas as they were', async () => {
    const { world, files, write } = await withNotes(fileWithBackups('retention: { hourly: 2 }'));
    const time = world.clock.now();
    await world.clock.run(sleep(world.clock, HOUR));
    write('second');
    await passNight(world, NODE);
    write('damaged');

    const refused = await world.using((opened) => opened.run(restore(), {}, signal));
    expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('erase:pvc/default/notes') });
    expect(files()).toMatchObject({ note: 'damaged' });

    expect(await run(world, restore())).toMatchObject({ exit: 0 });
    expect(files()).toMatchObject({ note: 'second' });
    expect(await run(world, restore({ volumes: ['all'], time }))).toMatchObject({ exit: 0 });
    expect(files()).toMatchObject({ note: 'first' });
    expect([await replicas(world), world.births(), await volumeCauses(world)]).toEqual([2, 1, []]);
  });

  test.each(['fetch-volumes/w-1', 'stop-workloads', 'save-replaced-files/w-1', 'swap-volumes/w-1'])(
    'that is interrupted after %s starts the application again, on one whole set of files',
    async (step) => {
      const { world: first, files, write } = await withNotes();
      write('damaged');
      const stop = new AbortController();
      const world = await operatorWorld(fileWithBackups(), {
        inside: first,
        onEvent: (event) => event.kind === 'step-done' && event.step === step && stop.abort(),
      });

      expect(await runConsenting(world, restore(), stop.signal)).toMatchObject({ exit: 130 });

      expect(await replicas(world)).toBe(2);
      expect(files()['note']).toBe(step.startsWith('swap') ? 'first' : 'damaged');
      expect(filesIn(world, NODE, '.ichor/ready')).toEqual({});
      expect((await world.plan()).plan.steps).toEqual([]);
    },
  );

  test('replaces nothing if the present files cannot be saved', async () => {
    const { world: first, files, write } = await withNotes();
    write('unsaved');
    const world = await operatorWorld(fileWithBackups(), {
      inside: first,
      onEvent: (event) =>
        event.kind === 'step-done' && event.step === 'stop-workloads' && failStore(first, 'it is full'),
    });

    expect(await run(world, restore())).toMatchObject({ exit: 3, message: expect.stringContaining('it is full') });

    expect([files()['note'], await replicas(world)]).toEqual(['unsaved', 2]);
  });

  test('refuses a StatefulSet that would lose its PVC when it is scaled down', async () => {
    const { world } = await withNotes();
    const spec = {
      containers: [{ name: 'db' }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'notes' } }],
    };
    world.put('/apis/apps/v1/namespaces/default/statefulsets/db', {
      metadata: { name: 'db' },
      spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' }, template: { spec } },
    });

    expect(await run(world, restore())).toMatchObject({
      exit: 4,
      message: expect.stringContaining('would delete its PVCs'),
    });
  });
});

describe('a run that erases a PVC', () => {
  test.each([
    ['a reset', wipe],
    ['a reset without a drain', () => operations.reset({ node: NODE, what: ['EPHEMERAL'], graceful: false })],
    ['a rebuild', () => operations.rebuildAll()],
  ])('saves it first, and names the command that brings it back: %s', async (name, erase) => {
    const { world, write } = await withNotes();
    write('after the night');

    const { plan } = await world.using((opened) => opened.preview(erase(), signal));
    const result = await run(world, erase());

    expect(plan.findings.map(({ message }) => message).join()).toContain(
      'default/notes (last backup less than a minute old)',
    );
    expect(result.exit, result.message).toBe(0);
    expect(JSON.stringify(result.causes)).toContain('ichor restore --volumes all');

    // The application starts afresh, after a rebuild on another node, and a night passes.
    const [node, id] = name === 'a rebuild' ? ['cp-1', '2222'] : [NODE, '1111'];
    const folder = deployWithClaim(world, node, 'notes', id);
    setFiles(world, node, folder, { note: 'fresh' });
    await passNight(world, node);
    expect(await volumeCauses(world)).toMatchObject([
      { rule: 'volume-not-restored', remedy: expect.stringContaining('--volumes all') },
    ]);
    expect(await run(world, restore())).toMatchObject({ exit: 4, hint: expect.stringContaining('--history') });

    expect(await run(world, restoreAll())).toMatchObject({ exit: 0 });
    expect(filesIn(world, node, folder)).toMatchObject({ note: 'after the night' });
    expect(await volumeCauses(world)).toEqual([]);
  });

  test.each([
    ['a reset', wipe],
    ['a rebuild', () => operations.rebuildAll()],
  ])('erases nothing if that fails, unless the backup is skipped: %s', async (_, erase) => {
    const { world, files } = await withNotes();
    failStore(world, 'it is full');

    expect(await run(world, erase())).toMatchObject({
      exit: 3,
      hint: expect.stringContaining('skip:volume-backup/w-1'),
    });
    expect(files()).toMatchObject({ note: 'first' });
    expect((await world.kubernetesNodes()).filter(({ unschedulable }) => unschedulable)).toEqual([]);

    const skipping = await operatorWorld(fileWithBackups(), { inside: world, confirmed: ['skip:volume-backup/w-1'] });
    await run(skipping, erase());
    expect(files()).toEqual({});
  });

  test('still takes the first history after a second loss, until a restore settles it', async () => {
    const { world, write } = await withNotes();
    const named = async () => {
      const { plan } = await world.using((opened) => opened.preview(restoreAll(), signal));
      return plan.steps.find(({ kind }) => kind === 'fetch-volumes')?.args['histories']?.toString();
    };

    await run(world, wipe());
    const first = await named();
    write('fresh');
    await run(world, wipe());

    expect(first).toBeDefined();
    expect(await named()).toBe(first);

    const later = await memoryVolumeBackups(world.simulation).list(signal);
    const second = later.find(({ history }) => history !== first)?.history;
    await run(world, restore({ histories: [second] }));
    await run(world, wipe());

    expect(await named()).toBe(second);
  });

  test('names the backups of a dead node that is removed', async () => {
    const { world } = await withNotes();
    world.simulation.fault(NODE, { kind: 'dead' });

    const { plan } = await world.using((opened) => opened.preview(operations.remove({ node: NODE }), signal));

    expect(plan.findings).toContainEqual(
      expect.objectContaining({
        rule: 'volumes-not-backed-up',
        message: expect.stringMatching(/notes \(last backup (\d+|less than a) minutes? old/),
      }),
    );
  });

  test('saves a PVC on a partition that a rebuild keeps, but not before a wipe of EPHEMERAL', async () => {
    const { world } = await withNotes(`${fileWithBackups()}${DATA_VOLUME}`);
    const rulesOf = async (operation: Operation) =>
      (await world.using((opened) => opened.preview(operation, signal))).plan.findings.map(({ rule }) => rule);

    expect(await rulesOf(operations.rebuildAll())).toContain('volumes-backed-up');
    expect(await rulesOf(wipe())).not.toContain('volumes-backed-up');
  });

  test('says that no new backup is taken without the Kubernetes API', async () => {
    const { world } = await withNotes();
    const blind = await operatorWorld(fileWithBackups(), { inside: world, isWithoutKubernetes: true });

    const { plan } = await blind.using((opened) => opened.preview(wipe(), signal));

    expect(plan.findings).toContainEqual(
      expect.objectContaining({ rule: 'volumes-not-backed-up', message: expect.stringContaining('default/notes') }),
    );
  });
});

test('status warns of a failed and of an overdue backup, and is quiet after a good night', async () => {
  const { world } = await withNotes(fileWithBackups('schedule: "@hourly"'));
  expect(await volumeCauses(world)).toEqual([]);

  await world.clock.run(sleep(world.clock, 4 * HOUR));
  expect(await volumeCauses(world)).toMatchObject([{ summary: 'The last backup of default/notes is 4 hours old.' }]);

  failStore(world, 'Access Denied');
  await passNight(world, NODE);
  expect(await volumeCauses(world)).toMatchObject([{ summary: expect.stringContaining('Access Denied') }]);

  failStore(world, undefined);
  await passNight(world, NODE);
  expect(await volumeCauses(world)).toEqual([]);
});

describe('no good copy is lost', () => {
  const list = (world: OperatorWorld) => memoryVolumeBackups(world.simulation).list(signal);

  test('a node with a domain is tested and backed up, and the longest retention holds for all', async () => {
    const own = 'w-1.home.example: { features: { volume-backup: { install: true, retention: { daily: 90 } } },';
    const world = await backedUpWorld(fileWithBackups('retention: { daily: 1 }', FILE.replace('w-1: {', own)));
    setFiles(world, 'w-1.home.example', deployWithClaim(world, NODE, 'notes'), { note: 'first' });

    for (const hours of [1, 23, 72]) {
      await passNight(world, 'w-1.home.example');
      await world.clock.run(sleep(world.clock, hours * HOUR));
    }

    await passNight(world, 'w-1.home.example');
    const before = await list(world);
    await passNight(world, 'cp-1');

    expect(before.length).toBeGreaterThanOrEqual(3);
    expect(await list(world)).toHaveLength(before.length);
  });

  test('turning the feature on starts a backup, and a move names the former place and takes another', async () => {
    const first = await backedUpWorld(`${FILE}\nfeatures: { local-path: { install: true } }\n`);
    setFiles(first, NODE, deployWithClaim(first, NODE, 'notes'), { note: 'first' });

    const world = await backedUpWorld(fileWithBackups(), { inside: first });
    expect(await list(world)).toHaveLength(1);

    const moved = await operatorWorld(fileWithBackups().replace('s3://backups', 's3://other'), { inside: world });
    expect((await moved.plan()).plan.findings).toContainEqual(
      expect.objectContaining({ rule: 'volume-backups-move', message: expect.stringContaining('s3://backups/home') }),
    );
    expect(await moved.apply()).toMatchObject({ exit: 0 });
    expect(await list(world)).toHaveLength(2);
    expect((await moved.plan()).plan).toMatchObject({ steps: [] });
  });

  test('the next run takes the first backup that a stopped one has not started', async () => {
    const first = await backedUpWorld(`${FILE}\nfeatures: { local-path: { install: true } }\n`);
    setFiles(first, NODE, deployWithClaim(first, NODE, 'notes'), { note: 'first' });
    await first.clock.run(sleep(first.clock, HOUR));
    const stop = new AbortController();
    const world = await operatorWorld(fileWithBackups(), {
      inside: first,
      onEvent: (event) => event.kind === 'step-done' && event.step === 'try-addon/volume-backup' && stop.abort(),
    });
    await runConsenting(world, operations.apply(), stop.signal);
    expect(await list(world)).toEqual([]);

    expect(await world.apply()).toMatchObject({ exit: 0 });

    expect(await list(world)).toHaveLength(1);
    expect((await world.plan()).plan.steps).toEqual([]);
  });

  test('a backup on request fails with the store, and then ends the warning', async () => {
    const { world } = await withNotes();

    failStore(world, 'Access Denied');
    expect(await run(world, backUpVolumes())).toMatchObject({ exit: 3 });
    expect((await volumeCauses(world)).map(({ rule }) => rule)).toContain('volume-backup-failed');

    failStore(world, undefined);
    expect(await run(world, backUpVolumes())).toMatchObject({ exit: 0 });
    expect([(await list(world)).length, await volumeCauses(world)]).toEqual([2, []]);
  });

  test('two histories with inner marks are both named, and after a wipe the later one comes back', async () => {
    const world = await backedUpWorld();
    const folder = deployWithClaim(world, NODE, 'notes');

    for (const [index, history] of ['aaaaaaaa', 'bbbbbbbb'].entries()) {
      setFiles(world, NODE, '.ichor', {});
      setFiles(world, NODE, folder, { note: history, '.ichor-history': `${history} ${index + 1} ${folder} new\n` });
      await passNight(world, NODE);
    }

    expect(await volumeCauses(world)).toMatchObject([
      { rule: 'volume-history-unclear', summary: expect.stringMatching(/bbbbbbbb.*aaaaaaaa/) },
    ]);

    const { exit, hint } = await run(world, restore());
    expect([exit, /aaaaaaaa|bbbbbbbb/.test(hint ?? '')]).toEqual([4, false]);

    await run(world, wipe());
    expect(unrestoredHistory(historiesOf(await list(world), 'default/notes'), undefined)?.id).toBe('bbbbbbbb');
  });
});

test('removing the feature deletes no backup', async () => {
  const { world } = await withNotes();
  const text = fileWithBackups().replace(/, volume-backup: \{.*?\}/, '');
  const without = await operatorWorld(text, { inside: world, confirmed: ['remove:addon/volume-backup'] });

  expect(await without.apply()).toMatchObject({ exit: 0 });

  expect(await memoryVolumeBackups(world.simulation).list(signal)).toHaveLength(1);
});
