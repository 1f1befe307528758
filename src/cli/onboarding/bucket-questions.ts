/** Offers a bucket for the backups of a new cluster, and says afterwards what takes them. */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import {
  BUCKET_KEYS_FILE,
  storeBucketKeys,
  type BackupBucket,
  type BucketKeys,
} from '../../app/onboarding/backup-bucket.ts';
import { hasLocalPath } from '../../app/onboarding/data-volume.ts';
import type { ClusterProposal } from '../../app/onboarding/proposal.ts';
import { loadFile } from '../../app/project/cluster-file.ts';
import { CredentialError, parseCredential, unwrapped } from '../../base/credential.ts';
import { backupLocationProblem } from '../../catalog/backup-location.ts';
import { parseS3Address } from '../../catalog/s3-address.ts';
import type { IchorContext } from '../context.ts';
import { ask, NONE, type Prompts } from './prompts.ts';

const AWS = 'aws';

export async function askBucket(prompts: Prompts, { bucket }: ClusterProposal): Promise<BackupBucket | undefined> {
  const question = `S3 bucket for backups, outside the cluster, as s3://BUCKET/PREFIX; or "${NONE}"`;
  const to = await ask(prompts, question, bucket?.to ?? NONE, (text) =>
    text === NONE ? undefined : bucketProblem(text),
  );
  if (to === NONE) return undefined;

  const endpoint = await ask(prompts, `URL of the S3 server; or "${AWS}"`, bucket?.endpoint ?? AWS, (text) =>
    text === AWS || /^https?:\/\/[^\s/@]+\/?$/.test(text)
      ? undefined
      : 'Write it without the bucket, as in http://nas.home.example:8333.',
  );
  const region = await ask(prompts, 'Region of the bucket', bucket?.region ?? 'us-east-1', (text) =>
    /^[\w-]+$/.test(text) ? undefined : 'Write a name such as eu-central-1.',
  );

  return { to, endpoint: endpoint === AWS ? undefined : endpoint, region };
}

function bucketProblem(text: string): string | undefined {
  const problem = backupLocationProblem(text);
  if (problem !== undefined) return `This cannot work: ${problem}.`;

  return parseS3Address(text) === undefined ? 'Write it as in s3://backups/home.' : undefined;
}

function keysFileBeside(file: string): string {
  return join(dirname(file), BUCKET_KEYS_FILE);
}

/** Undefined if the keys' file exists, since `init` overwrites no secret. */
export async function askBucketKeys(
  context: IchorContext,
  prompts: Prompts,
  file: string,
): Promise<BucketKeys | undefined> {
  if (existsSync(resolve(context.cwd, keysFileBeside(file)))) return undefined;

  const id = await askKey(prompts, 'Access key ID of the bucket');
  const secret = await askKey(prompts, 'Secret access key');
  context.redactor.add([id, secret]);

  return { id, secret };
}

async function askKey(prompts: Prompts, question: string): Promise<string> {
  for (let preface = ''; ;) {
    const answer = await prompts.text(preface + question, '', { isSecret: true });

    try {
      return unwrapped(parseCredential('token', answer, 'the key'));
    } catch (reason) {
      if (!(reason instanceof CredentialError)) throw reason;
      preface = `This cannot work: ${reason.message}.\n   `;
    }
  }
}

/** Call it once the cluster file and its secrets are written. */
export async function writeBucketKeys(context: IchorContext, file: string, keys: BucketKeys): Promise<void> {
  const { cluster } = await loadFile(context, file);
  if (cluster !== undefined) await storeBucketKeys(context, cluster, resolve(context.cwd, keysFileBeside(file)), keys);
}

export function bucketNotes(proposal: ClusterProposal, file: string, hasStoredKeys: boolean): readonly string[] {
  if (proposal.bucket === undefined) return [];

  const keys = keysFileBeside(file);
  return [
    hasStoredKeys
      ? `Wrote the bucket's keys to ${keys} (encrypted). Keep it in Git too.`
      : `${keys} is unchanged. It needs the bucket's keys: \`ichor secrets set ${keys} s3-id\`, and likewise s3-secret.`,
    hasLocalPath(proposal)
      ? 'The cluster backs up its PVCs every night at 03:00 UTC.'
      : 'No PVC is backed up, because the cluster has no data volume.',
    '`ichor watch` backs up etcd daily while it runs, so run it on a computer that stays on. `ichor backup` takes a backup now.',
  ];
}
