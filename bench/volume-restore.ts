/** `ichor restore --volumes` on the real cluster, against `restic restore --verify` of the same snapshot from the same store. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { poll } from '../test/support/poll.ts';
import { buildReal } from '../test/support/real.ts';
import type { RealCluster } from '../test/talos/cluster/cluster.ts';
import { prepareVolumeBackup, runNightlyJob, STORE } from '../test/talos/volume-backup/site.ts';
import { onLabCluster } from './lab-cluster.ts';
import type { BenchResult } from './measure.ts';

const NODE = 'cp-1';
const ALLOWANCE_S = 30;
const PRINT_PEAK = `--import=data:text/javascript,process.on('exit',()=>console.log('peak',process.resourceUsage().maxRSS))`;

export function benchVolumeRestore(): Promise<readonly BenchResult[]> {
  return onLabCluster(async (cluster) => {
    await install(cluster);
    const small = await measure(cluster, 200);
    const large = await measure(cluster, 2_000);

    const memory = {
      name: "Ichor's memory for 2000 MB against 200 MB",
      value: large.peakMiB / small.peakMiB,
      unit: 'ratio',
      limit: { atMost: 1.2 },
      detail: `${large.peakMiB.toFixed(0)} and ${small.peakMiB.toFixed(0)} MiB`,
    } as const;

    return [small.result, large.result, memory];
  });
}

async function install(cluster: RealCluster): Promise<void> {
  const path = join(cluster.folder, 'cluster.yaml');
  const file = parse(readFileSync(path, 'utf8'));

  if (file.features?.['volume-backup'] === undefined) {
    writeFileSync(path, stringify({ ...file, ...(await prepareVolumeBackup(cluster)) }));
    await cluster.output('ichor', 'apply', '--yes');
  }

  // A node's files are in memory here, and count against the pod that has written them.
  const limit = '/spec/jobTemplate/spec/template/spec/containers/0/resources/limits/memory';
  const patch = JSON.stringify([{ op: 'replace', path: limit, value: '4Gi' }]);
  await cluster.output('kubectl', '-n', 'volume-backup', 'patch', `cronjob/backup-${NODE}`, '--type=json', '-p', patch);
}

async function measure(cluster: RealCluster, megabytes: number): Promise<{ result: BenchResult; peakMiB: number }> {
  const name = `bench-${megabytes}`;
  const inPod = (script: string) => cluster.output('kubectl', 'exec', `deployment/${name}`, '--', 'sh', '-c', script);
  const manifest = join(cluster.folder, `${name}.yaml`);
  writeFileSync(manifest, application(name));
  await cluster.output('kubectl', 'apply', '-f', manifest);
  await poll(`the pod of ${name}`, () => inPod('true').catch(() => undefined), { intervalMs: 1_000 });

  await inPod(`cd /data && for n in $(seq 20); do head -c ${megabytes * 50_000} /dev/urandom >$n; done`);
  if (!(await runNightlyJob(cluster, NODE))) throw new Error(`the backup of ${name} has failed`);

  await inPod('cd /data && rm * && echo afresh >note');

  const theirs = await timeRestic(cluster, name);
  const startedAt = performance.now();
  const words = `restore --volumes default/${name} --yes --confirm erase:pvc/default/${name}`.split(' ');
  const said = await cluster.output('env', `NODE_OPTIONS=${PRINT_PEAK}`, 'ichor', ...words);
  const ours = (performance.now() - startedAt) / 1_000;

  if ((await inPod('cat /data/* | wc -c')).trim() !== String(megabytes * 1e6))
    throw new Error(`${name} was not restored`);

  await cluster.output('kubectl', 'delete', '-f', manifest);

  const result = {
    name: `restore of ${megabytes} MB, against 1.2 times restic plus ${ALLOWANCE_S} s`,
    value: ours / (1.2 * theirs + ALLOWANCE_S),
    unit: 'ratio',
    limit: { atMost: 1 },
    detail: `${ours.toFixed(1)} s until the application is ready, and ${theirs.toFixed(1)} s for restic alone`,
  } as const;

  return { result, peakMiB: Number(/^peak (\d+)$/m.exec(said)?.[1]) / 1_024 };
}

/** In seconds. It restores into memory, as the node does. */
async function timeRestic(cluster: RealCluster, name: string): Promise<number> {
  const target = mkdtempSync('/dev/shm/ichor-bench-');
  const script = `export AWS_ACCESS_KEY_ID=$(cat s3-id) AWS_SECRET_ACCESS_KEY=$(cat s3-secret) RESTIC_PASSWORD="$PASSWORD"
exec "$0" -r s3:${STORE.endpoint}/backups/home/volumes/lab --no-cache restore latest --verify --tag pvc=default/${name} --target ${target}`;
  const { password } = parse(await cluster.output('ichor', 'secrets', 'decrypt', 'volume-backup.sops.yaml'));
  const program = await buildReal('restic');

  try {
    const startedAt = performance.now();
    await cluster.output('env', `PASSWORD=${password}`, 'sh', '-c', script, program);
    return (performance.now() - startedAt) / 1_000;
  } finally {
    rmSync(target, { recursive: true });
  }
}

function application(name: string): string {
  const metadata = { name, namespace: 'default' };
  const labels = { app: name };
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  const spec = {
    terminationGracePeriodSeconds: 1,
    nodeSelector: { 'kubernetes.io/hostname': NODE },
    tolerations: [{ operator: 'Exists' }],
    containers: [{ name, image: 'busybox', command: ['sleep', '86400'], volumeMounts }],
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }],
  };
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '4Gi' } } };

  return [
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec: claim },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    },
  ]
    .map((object) => stringify(object))
    .join('---\n');
}
