/** Ten things that operators ask of a backup of volumes, each as a user would try it. A story that fails does not stop the next. */
import { expect } from 'vitest';
import { buildReal } from '../../support/real.ts';
import { WORKLOAD_PATH } from '../controllers/workload.ts';
import type { Lab } from '../lab/lab.ts';
import type { Outcome, Run } from '../lab/run.ts';
import type { Scenario } from '../lab/scenario.ts';
import { runStages } from '../lab/stages.ts';
import { doneSteps, independent, installWithFlux, logState, opsRepository, statusOf } from './parts.ts';
import { runNightlyJob, STORE } from './site.ts';
import { FAST_PATH, noteApp, storyFiles } from './story-files.ts';

const FLUX_MS = 360_000;

export const volumeStories: Scenario = {
  name: 'volume-stories',
  title: 'replicas, Flux, operators, CronJobs, owners, moves, locks and a new cluster',
  on: { controlPlanes: 1, workers: 1, hasControllers: true },
  isRealOnly: true,
  makesFaults: true,
  minutes: 75,
  run(lab) {
    const gentle = {
      oneReplica,
      twoClaims,
      fluxWriter,
      returningWriter,
      autoscaler,
      cronJob,
      owners,
      badUpgrade,
      moved,
    };

    return runStages(
      lab,
      { install, ...independent({ ...gentle, killedRuns, diskPressure, newCluster }) },
      {},
      logState,
    );
  },
};

async function install(lab: Lab): Promise<void> {
  await installWithFlux(lab, storyFiles());

  for (const claim of ['v3/data', 'v4/data', 'v4-hpa/data', 'v5/data', 'v7/data', 'v9/config', 'v10/data'])
    await expectNote(lab, claim, 'saved', FLUX_MS);
  await lab.eventually(() => inPod(lab, 'v6', 'cat /data/note'), FLUX_MS);
  await kubectl(lab, '-n v1 rollout status statefulset/db --timeout=5m');

  await expectNote(lab, 'v8/data', 'fresh', FLUX_MS);
  await inFolder(lab, 'v8/data', 'echo saved >note');
  await backUp(lab);
}

async function oneReplica(lab: Lab): Promise<void> {
  const inReplica = (number: number, script: string) => inPod(lab, 'v1', script, `db-${number}`);
  const nodeOfReplica = () => kubectl(lab, '-n v1 get pod db-1 -o jsonpath={.spec.nodeName}');
  const node = await nodeOfReplica();
  await inReplica(1, 'echo damaged >/data/note');
  await inReplica(0, 'echo later >/data/note');

  await restore(lab, 'v1/data-db-1');

  const notes = await Promise.all([0, 1, 2].map((number) => inReplica(number, 'cat /data/note')));
  expect.soft(notes).toEqual(['later', 'db-1', 'db-2']);
  expect.soft([await nodeOfReplica(), await inReplica(1, 'ls -A /data')]).toEqual([node, 'note']);

  await kubectl(lab, '-n v1 scale statefulset/db --replicas=2');
  await kubectl(lab, '-n v1 wait --for=delete pod/db-2');
  const before = await countBackups(lab, 'v1/data-db-2');
  await backUp(lab);
  expect(await countBackups(lab, 'v1/data-db-2')).toBe(before + 1);
}

async function twoClaims(lab: Lab): Promise<void> {
  const found = (claim: string) => inPod(lab, 'v2', `cat /${claim}/found`).then((text) => Number(text) * 1_000);
  const first = await backUp(lab);
  const second = await backUp(lab);

  await restore(lab, 'v2/db');
  expect.soft(await found('db')).toSatisfy((time: number) => time > first - 1_000 && time <= second);
  expect.soft(await found('media')).toBeGreaterThan(second);

  const run = await restore(lab, 'v2/db,v2/media', `--time ${new Date(first).toISOString()}`);
  const times = [await found('db'), await found('media')];
  lab.log(`the two copies are of ${times.map((time) => new Date(time).toISOString()).join(' and ')}`);
  expect.soft(Math.max(...times)).toBeLessThanOrEqual(first);
  expect(doneSteps(run).filter((kind) => kind === 'stop-workloads')).toHaveLength(1);
}

async function fluxWriter(lab: Lab): Promise<void> {
  const suspended = () => kubectl(lab, '-n v3 get helmrelease/writer -o jsonpath={.spec.suspend}');
  const suspend = (value: boolean) =>
    kubectl(
      lab,
      `-n v3 patch helmrelease/writer --field-manager=flux-client-side-apply --type=merge -p {"spec":{"suspend":${value}}}`,
    );

  await inFolder(lab, 'v3/data', 'echo damaged >note');
  expect.soft(await countWriters(lab, startRestore(lab, 'v3/data'))).toEqual({ code: 0, atOnce: 1, inAll: 2 });
  await expectNote(lab, 'v3/data', 'saved');
  expect.soft(await suspended()).not.toBe('true');

  const interrupted = startRestore(lab, 'v3/data');
  const counting = countWriters(lab, interrupted);
  await lab.eventually(async () => expect(await replicasOf(lab, 'v3')).toBe('0'));
  await interrupted.stop();
  expect.soft(await counting).toMatchObject({ code: 130, atOnce: 1 });
  expect.soft([await replicasOf(lab, 'v3'), (await suspended()) === 'true']).toEqual(['1', false]);

  await kubectl(lab, '-n v3 rollout status deployment/app --timeout=2m');
  await suspend(true);
  await restore(lab, 'v3/data');
  expect.soft([await replicasOf(lab, 'v3'), await suspended()]).toEqual(['1', 'true']);
  await suspend(false);
}

/** Follows the pods of the HelmRelease until the run ends. */
async function countWriters(lab: Lab, run: Run) {
  const seen = new Set<string>();
  let atOnce = 0;

  for (let outcome: Outcome | undefined; ;) {
    const pods =
      (await kubectl(lab, '-n v3 get pods -o name --field-selector=status.phase=Running')).match(/\S+/g) ?? [];
    for (const pod of pods) seen.add(pod);
    atOnce = Math.max(atOnce, pods.length);
    if (outcome !== undefined) return { code: outcome.code, atOnce, inAll: seen.size };

    outcome = await Promise.race([run.ended, lab.wait(2_000).then(() => undefined)]);
  }
}

/** A restore that falls between two of the operator's turns may succeed. It must then have the right files. */
async function returningWriter(lab: Lab): Promise<void> {
  await inFolder(lab, 'v4/data', 'echo damaged >note');
  const run = startRestore(lab, 'v4/data');

  let outcome: Outcome | undefined;
  while (outcome === undefined) {
    await kubectl(lab, '-n v4 scale deployment/app --replicas=1');
    outcome = await Promise.race([run.ended, lab.wait(5_000).then(() => undefined)]);
  }

  lab.log(`beside an operator, the restore has ended with ${outcome.code}`);
  await lab.eventually(async () =>
    expect(await inPod(lab, 'v4', 'cat /data/note')).toBe(outcome.code === 0 ? 'saved' : 'damaged'),
  );
}

async function autoscaler(lab: Lab): Promise<void> {
  await lab.eventually(async () => expect(await replicasOf(lab, 'v4-hpa')).toBe('2'));
  await inFolder(lab, 'v4-hpa/data', 'echo damaged >note');

  await restore(lab, 'v4-hpa/data');

  expect([await replicasOf(lab, 'v4-hpa'), await inPod(lab, 'v4-hpa', 'cat /data/note')]).toEqual(['2', 'saved']);
}

async function cronJob(lab: Lab): Promise<void> {
  const active = () => kubectl(lab, '-n v5 get cronjob/tick -o jsonpath={.status.active[*].name}');
  await inFolder(lab, 'v5/data', 'echo damaged >note');
  await lab.eventually(async () => expect(await active()).toBe(''));
  await lab.eventually(async () => expect(await active()).not.toBe(''));

  const run = await restore(lab, 'v5/data');

  expect.soft(doneSteps(run)).toContain('await-jobs');
  expect.soft(await kubectl(lab, '-n v5 get cronjob/tick -o jsonpath={.spec.suspend}')).not.toBe('true');
  await expectNote(lab, 'v5/data', 'saved');
}

async function owners(lab: Lab): Promise<void> {
  const listing = () =>
    inFolder(lab, 'v6/data', `find . | sort | xargs stat -c '%N %u:%g %a %F'; cat private config/note`);
  await inFolder(
    lab,
    'v6/data',
    `echo secret >private && chown 82:82 private && chmod 600 private && mkdir -p sibling && ln -sf ../private sibling/link &&
ln -f private sibling/hard && chown 568:568 . && chmod 700 .`,
  );
  const before = await listing();
  await backUp(lab);
  await inFolder(lab, 'v6/data', 'rm -r private sibling && chown 0:0 . && chmod 777 .');

  await restore(lab, 'v6/data');

  expect.soft(await listing()).toBe(before);
  await inPod(lab, 'v6', 'echo more >>/data/note && touch /data/new');
}

async function badUpgrade(lab: Lab): Promise<void> {
  const files = () => inFolder(lab, 'v7/data', 'echo $(ls -A)');
  const before = new Date().toISOString();
  await inFolder(lab, 'v7/data', 'touch app.db-wal migration');
  await backUp(lab);
  const count = await countBackups(lab, 'v7/data');

  expect.soft((await startRestore(lab, 'v7/data', '--history 00000000').ended).code).toBe(1);
  expect.soft(await files()).toBe('app.db-wal migration note');
  await restore(lab, 'v7/data', `--time ${before}`);

  // The replaced files are one more backup.
  expect([await files(), await countBackups(lab, 'v7/data')]).toEqual(['note', count + 1]);
}

async function moved(lab: Lab): Promise<void> {
  await push(lab, { [`${FAST_PATH}/v9.yaml`]: noteApp('media', 'app-config', 'fresh') });
  await expectNote(lab, 'media/app-config', 'fresh', FLUX_MS);
  const [, history] = /^v9\/config +([0-9a-f]{8}) /m.exec((await lab.ichor('backup list')).text) ?? [];

  await restore(lab, 'media/app-config', `--history ${history}`);

  await expectNote(lab, 'media/app-config', 'saved');
  await expectNote(lab, 'namesake/config', 'namesake');
  const count = await countBackups(lab, 'media/app-config');
  await backUp(lab);
  expect(await countBackups(lab, 'media/app-config')).toBe(count + 1);
}

async function killedRuns(lab: Lab): Promise<void> {
  const sum = () => inFolder(lab, 'v10/data', 'stat -c %s sparse; head -c 20971520 sparse | sha256sum');
  await inFolder(lab, 'v10/data', 'head -c 20971520 /dev/urandom >sparse && truncate -s 4294967296 sparse && sync');
  const before = await sum();

  const backup = lab.start('backup --volumes');
  const phase = '-n volume-backup get pod/backup-w-1-now -o jsonpath={.status.phase}';
  await lab.eventually(async () => expect(await kubectl(lab, phase)).toBe('Running'));
  await lab.machines.erase('w-1', []);
  await backup.stop();
  await lab.machines.start('w-1');
  await lab.eventually(
    async () => expect(JSON.stringify(await statusOf(lab))).toContain('volume-backup-failed'),
    180_000,
  );
  lab.log((await lab.start('status').ended).text);
  await lab.eventually(() => inPod(lab, 'v10', 'true'), 180_000);
  await backUp(lab);

  const killedPrune = `restic unlock --remove-all; restic prune --limit-download 1 & until [ -n "$(restic list locks --no-lock)" ]; do sleep 0.2; done; kill -9 $!`;
  await withRestic(lab, killedPrune);
  const locked = await startRestore(lab, 'v10/data').ended;
  await withRestic(lab, 'restic unlock --remove-all');
  expect.soft(locked.text).toContain('already locked');
  expect.soft(doneSteps(locked)).not.toContain('stop-workloads');

  await inFolder(lab, 'v10/data', 'rm sparse');
  await restore(lab, 'v10/data');
  expect.soft(await sum()).toBe(before);
  expect.soft(Number(await inFolder(lab, 'v10/data', 'du -sm . | cut -f 1'))).toBeLessThan(40);
  await withRestic(lab, 'restic check');
}

/** The run that sets the threshold is killed, since it would take it back. */
async function diskPressure(lab: Lab): Promise<void> {
  const { file } = lab;
  const pressure = '{.status.conditions[?(@.type=="DiskPressure")].status}';
  const extraConfig = { evictionHard: { 'nodefs.available': '95%' } };
  lab.edit(({ nodes }) => Object.assign(nodes['w-1'] ?? {}, { patches: [{ machine: { kubelet: { extraConfig } } }] }));

  try {
    const run = lab.start('apply --yes');
    await lab.eventually(
      async () => expect(await kubectl(lab, `get node w-1 -o jsonpath=${pressure}`)).toBe('True'),
      180_000,
    );
    await run.stop('SIGKILL');

    const count = await countBackups(lab, 'v7/data');
    await backUp(lab);
    expect.soft(await countBackups(lab, 'v7/data')).toBe(count + 1);
    expect.soft(await kubectl(lab, `get node w-1 -o jsonpath=${pressure}`)).toBe('True');
  } finally {
    await lab.killCommands();
    lab.write(file);
    await lab.start('apply --yes').ended;
  }
}

/** Flux starts the application empty and on another node, and a night passes before the restore. */
async function newCluster(lab: Lab): Promise<void> {
  await push(lab, { [`${WORKLOAD_PATH}/v8.yaml`]: noteApp('v8', 'data', 'fresh', 'cp-1') });
  await lab.ichor('rebuild --yes --confirm destroy:lab,erase:cp-1,erase:w-1,skip:volume-restore');
  await lab.eventually(async () => expect(await inPod(lab, 'v8', 'cat /data/note')).toBe('fresh'), FLUX_MS);
  await expectNote(lab, 'v3/data', 'saved', FLUX_MS);
  expect.soft(await runNightlyJob(lab.real, 'cp-1')).toBe(true);
  expect.soft((await lab.start('status').ended).text).not.toContain('volume-not-restored');

  await restore(lab, 'all');

  expect.soft(await inPod(lab, 'v8', 'cat /data/note')).toBe('saved');
  expect.soft(await inPod(lab, 'v1', 'cat /data/note', 'db-0')).toBe('later');
  expect(JSON.stringify(await statusOf(lab))).not.toContain('volume-not-restored');
}

/** Resolves with the time at which it has ended. */
async function backUp(lab: Lab): Promise<number> {
  await lab.ichor('backup --volumes');

  return Date.now();
}

function restoreWords(claims: string, flags: string): string {
  const consents = claims.split(',').map((claim) => `erase:pvc/${claim}`);

  return `restore --volumes ${claims} --yes --confirm ${consents.join(',')} ${flags}`;
}

function restore(lab: Lab, claims: string, flags = ''): Promise<Outcome> {
  return lab.ichor(restoreWords(claims, flags));
}

function startRestore(lab: Lab, claims: string, flags = ''): Run {
  return lab.start(restoreWords(claims, flags));
}

async function push(lab: Lab, files: Readonly<Record<string, string>>): Promise<void> {
  opsRepository(lab).commit(files);
  const request = `reconcile.fluxcd.io/requestedAt=${Date.now()}`;

  await kubectl(lab, `-n flux-system annotate --overwrite gitrepository/flux-system ${request}`);
}

async function kubectl(lab: Lab, words: string, ...more: readonly string[]): Promise<string> {
  return (await lab.real.output('timeout', '330', 'kubectl', ...words.split(' '), ...more)).trim();
}

function replicasOf(lab: Lab, namespace: string): Promise<string> {
  return kubectl(lab, `-n ${namespace} get deployment/app -o jsonpath={.spec.replicas}`);
}

function inPod(lab: Lab, namespace: string, script: string, pod = 'deployment/app'): Promise<string> {
  return kubectl(lab, `-n ${namespace} exec ${pod} -- sh -c`, script);
}

/** As root, in the folder of a PVC on w-1. */
function inFolder(lab: Lab, claim: string, script: string): Promise<string> {
  return inPod(lab, 'inspector', `cd /all/pvc-*_${claim.replace('/', '_')} || exit; ${script}`);
}

function expectNote(lab: Lab, claim: string, text: string, withinMs = 0): Promise<void> {
  return lab.eventually(async () => expect(await inFolder(lab, claim, 'cat note'), claim).toBe(text), withinMs);
}

async function countBackups(lab: Lab, claim: string): Promise<number> {
  return JSON.parse(await withRestic(lab, `restic snapshots --no-lock --json --tag pvc=${claim}`)).length;
}

/** Runs a script in which restic opens the cluster's repository. */
async function withRestic(lab: Lab, script: string): Promise<string> {
  const password = await kubectl(lab, '-n volume-backup get secret/volume-backup -o jsonpath={.data.RESTIC_PASSWORD}');
  const variables = [
    `AWS_ACCESS_KEY_ID=${STORE.id}`,
    `AWS_SECRET_ACCESS_KEY=${STORE.secret}`,
    `RESTIC_PASSWORD=${Buffer.from(password, 'base64').toString()}`,
    `RESTIC_REPOSITORY=s3:${STORE.endpoint}/backups/home/volumes/lab`,
  ];
  const program = `${await buildReal('restic')} --no-cache `;

  return lab.real.output('env', ...variables, 'timeout', '300', 'sh', '-c', script.replaceAll('restic ', program));
}
