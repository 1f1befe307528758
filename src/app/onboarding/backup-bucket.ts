/** Gives a new cluster file its bucket for backups, and stores the bucket's keys beside it. */
import { stringify } from 'yaml';
import { wallClock } from '../../base/system.ts';
import { createFileWithValues } from '../../secrets/encrypted-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { reportAccess } from '../credentials/file-access.ts';
import { bundleRecipients, identitiesOf } from '../credentials/secrets.ts';
import type { Host } from '../environment/host.ts';

export const BUCKET_KEYS_FILE = 'keys.sops.yaml';

export interface BackupBucket {
  /** `s3://BUCKET/PREFIX` */
  readonly to: string;
  /** Undefined for AWS. */
  readonly endpoint: string | undefined;
  readonly region: string;
}

export interface BucketKeys {
  readonly id: string;
  readonly secret: string;
}

export function bucketLines(bucket: BackupBucket | undefined): readonly string[] {
  if (bucket === undefined) return [];

  const scalar = (value: string): string => stringify(value, { lineWidth: 0 }).trim();
  return [
    'backup:',
    `  to: ${scalar(bucket.to)}`,
    '  every: 24h # of etcd, while `ichor watch` runs',
    '  maxAge: 48h # `ichor status` warns of an older one',
    '  retention: { daily: 7, weekly: 4 }',
    '  s3:',
    ...(bucket.endpoint === undefined ? [] : [`    endpoint: ${scalar(bucket.endpoint)}`]),
    `    region: ${scalar(bucket.region)}`,
    `    accessKeyId: { sops: "${BUCKET_KEYS_FILE}#s3-id" }`,
    `    secretAccessKey: { sops: "${BUCKET_KEYS_FILE}#s3-secret" }`,
    '',
  ];
}

/** Encrypts the keys for whoever can read the cluster's secrets. */
export async function storeBucketKeys(host: Host, cluster: Cluster, path: string, keys: BucketKeys): Promise<void> {
  const options = {
    path,
    now: wallClock.date(),
    random: host.random,
    identities: identitiesOf(host, cluster),
    fallback: () => bundleRecipients(host, cluster),
  };

  await createFileWithValues(options, { 's3-id': keys.id, 's3-secret': keys.secret });
  await reportAccess(host, path);
}
