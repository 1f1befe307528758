/** What a cluster needs for the feature `volume-backup`: a store outside it, an age key, local-path and the images. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFileIfThere } from '../../../src/base/text-file.ts';
import { generateIdentity, recipientOf } from '../../../src/secrets/age.ts';
import { poll } from '../../support/poll.ts';
import { buildReal } from '../../support/real.ts';
import type { RealCluster } from '../cluster/cluster.ts';
import { publishImages } from '../cluster/images.ts';
import { writeFiles } from '../cluster/parts.ts';
import { SITE } from '../cluster/site.ts';
import { localPathImage } from '../controllers/images.ts';
import { resticImage } from './images.ts';

/** SeaweedFS names sockets in /tmp after its ports, whatever the network namespace. On the default ports it would join any other instance. */
const S3_PORT = 18_333;
const PORTS = `-s3.port=${S3_PORT} -master.port=19333 -volume.port=18380 -filer.port=18388`;

export const STORE = {
  endpoint: `http://${SITE.registry.address}:${S3_PORT}`,
  id: 'lab-key',
  secret: 'lab-secret-key',
} as const;

/** SeaweedFS takes no write while its disk has less than `minFreeSpace`, which is how a full store behaves. */
export async function startStore(cluster: RealCluster, state: 'working' | 'full' = 'working'): Promise<void> {
  const identity = { name: 'lab', credentials: [{ accessKey: STORE.id, secretKey: STORE.secret }], actions: ['Admin'] };
  writeFiles(cluster.folder, { 'store/s3.json': { text: JSON.stringify({ identities: [identity] }) } });

  const { address } = SITE.registry;
  const flags = [
    ...`-s3 -s3.config=s3.json -s3.port.iceberg=0 ${PORTS} -dir=. -ip=${address} -ip.bind=${address}`.split(' '),
    '-master.volumeSizeLimitMB=1024',
    '-volume.max=30',
    `-volume.minFreeSpace=${state === 'full' ? '1000000GiB' : '1MiB'}`,
  ];
  await cluster.startStore(['env', '-C', join(cluster.folder, 'store'), await buildReal('weed'), 'server', ...flags]);

  const curl = (...args: readonly string[]) =>
    cluster.output(
      'curl',
      '-sf',
      '--max-time',
      '5',
      '--aws-sigv4',
      'aws:amz:us-east-1:s3',
      '--user',
      `${STORE.id}:${STORE.secret}`,
      '-H',
      'x-amz-content-sha256: UNSIGNED-PAYLOAD',
      ...args,
    );
  const probe = `${STORE.endpoint}/backups/probe`;
  await poll(
    'the store',
    async () => {
      await curl('-X', 'PUT', `${STORE.endpoint}/backups`).catch(() => undefined);
      const write = state === 'full' ? [] : ['-X', 'PUT', '--data', 'probe'.repeat(200)];
      return curl(...write, probe).catch(() => undefined);
    },
    { intervalMs: 1_000, timeoutMs: 120_000 },
  );
}

/** Prepares everything but the cluster file, and returns the keys to add to it. The provisioner runs on cp-1. */
export async function prepareVolumeBackup(cluster: RealCluster): Promise<Record<string, unknown>> {
  publishImages(join(cluster.folder, 'registry'), [await localPathImage(), await resticImage()]);
  await startStore(cluster);

  // A repeated stage keeps the key, for which the password is encrypted.
  const keyFile = 'home/.config/sops/age/keys.txt';
  const identity = readTextFileIfThere(join(cluster.folder, keyFile))?.trim() ?? (await generateIdentity()).identity;
  const recipient = await recipientOf(identity);
  const placement = `
      nodeSelector: { kubernetes.io/hostname: cp-1 }
      tolerations: [{ operator: Exists }]
      serviceAccountName:`;
  const provisioner = readFileSync('test/talos/controllers/local-path.yaml', 'utf8');
  writeFiles(cluster.folder, {
    [keyFile]: { text: `${identity}\n` },
    '.sops.yaml': { text: `creation_rules:\n  - path_regex: sops\\.yaml$\n    age: ${recipient}\n` },
    'local-path.yaml': { text: provisioner.replace('\n      serviceAccountName:', placement) },
    's3-id': { text: STORE.id },
    's3-secret': { text: STORE.secret },
  });

  return {
    backup: {
      to: 's3://backups/home',
      recipients: [recipient],
      s3: { endpoint: STORE.endpoint, accessKeyId: { file: 's3-id' }, secretAccessKey: { file: 's3-secret' } },
    },
    features: {
      'local-path': { install: { manifests: ['local-path.yaml'] }, default: true },
      'volume-backup': { install: true },
    },
  };
}

/** Runs a node's nightly job now, and resolves with whether it has succeeded. A failed one is not tried again. */
export async function runNightlyJob(cluster: RealCluster, node: string): Promise<boolean> {
  const kubectl = (...args: readonly string[]) => cluster.output('kubectl', '--namespace=volume-backup', ...args);
  const name = `night-${Date.now()}`;
  await kubectl('create', 'job', `--from=cronjob/backup-${node}`, name);

  const phase = await poll(
    `the job ${name}`,
    async () =>
      /Succeeded|Failed/.exec(
        await kubectl('get', 'pods', `--selector=job-name=${name}`, '-o=jsonpath={..phase}'),
      )?.[0],
    { intervalMs: 1_000, timeoutMs: 15 * 60_000 },
  );
  await kubectl('patch', 'job', name, '--type=merge', '--patch={"spec":{"backoffLimit":0}}');

  return phase === 'Succeeded';
}
