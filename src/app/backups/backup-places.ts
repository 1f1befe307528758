/** Locates a cluster's backups: the destination that a flag or the cluster file names, and the local state folder. */
import { existsSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { backupsIn, newestFirst, type ListedBackup } from '../../backup/names.ts';
import { createFolderPlace } from '../../backup/places/folder.ts';
import type { BackupPlace } from '../../backup/places/port.ts';
import { IchorError } from '../../base/errors.ts';
import { describeFileError } from '../../base/file-trouble.ts';
import { timeoutSignal } from '../../base/system.ts';
import { readTextFile } from '../../base/text-file.ts';
import { asFolderLocation, backupLocationProblem } from '../../catalog/backup-location.ts';
import { parseS3Address, resolveS3Store } from '../../catalog/s3-address.ts';
import type { Cluster } from '../../spec/model.ts';
import { parseSecretReference } from '../../spec/secret-reference.ts';
import { toPathSegment } from '../../store/paths.ts';
import type { Host } from '../environment/host.ts';
import { webFetch, type Environment } from '../environment/environment.ts';
import { resolverOf } from '../credentials/references.ts';
import type { Fetch } from '../../images/http.ts';
import { resolveCredential } from '../../secrets/reference.ts';
import { fieldsOf } from '../../base/record.ts';
import { declaredPlace, guardedBy } from './declared-place.ts';

type BackupEnvironment = Pick<Environment, 'store' | 'stateFolder' | 'volume' | 'simulated' | 'isStateLostWithPod'>;

/** Lists all backups, newest first, including the automatic copies from before upgrades and recoveries. Rejects if a location cannot be listed. */
export async function listBackups(
  host: Host,
  cluster: Cluster,
  environment: BackupEnvironment,
): Promise<readonly ListedBackup[]> {
  const declared = declaredPlace(host, cluster, environment);
  const local = localFolder(cluster, environment);
  const named = declared === undefined ? [] : [declared.named, copiesBelow(declared.named, cluster)];
  const list = async (name: string): Promise<readonly ListedBackup[]> =>
    backupsIn(await openPlace(host, name, cluster), cluster.name);

  await declared?.requireMounted();
  const [here, ...there] = await Promise.all([named.includes(local) ? [] : list(local), ...named.map(list)]);
  if (there.flat().length > 0) await declared?.noteBackups();

  return [...there.flat(), ...here].toSorted(newestFirst);
}

export const LIST_TIMEOUT_MS = 10_000;

/** True if a listing has run out of time, which says nothing against the store's keys. */
export function isTimeout(reason: unknown): boolean {
  return reason instanceof IchorError ? reason.code === 'deadline' : fieldsOf(reason)['name'] === 'TimeoutError';
}

/** As `listBackups`, with a timeout: a store that does not answer must not hold up a plan or a status. */
export function listBackupsWithTimeout(
  host: Host,
  cluster: Cluster,
  environment: BackupEnvironment,
): Promise<readonly ListedBackup[]> {
  return listBackups({ ...host, signal: timeoutSignal(LIST_TIMEOUT_MS, host.signal) }, cluster, environment);
}

/** The default backup destination. Backups of simulated machines are kept apart from real ones. */
export function defaultBackupLocation(cluster: Cluster, environment: BackupEnvironment): string {
  return (environment.simulated === undefined ? cluster.backup?.to : undefined) ?? localFolder(cluster, environment);
}

export function localFolder({ name }: Cluster, { stateFolder, volume }: BackupEnvironment): string {
  return join(volume ?? stateFolder, 'snapshots', toPathSegment(name));
}

/** Opens the destination for automatic etcd copies: the state folder, or a path below `backup.to` in a pod that has no volume. */
export async function openPlaceForCopies(
  host: Host,
  cluster: Cluster,
  environment: BackupEnvironment,
  isEncrypted: boolean,
): Promise<BackupPlace> {
  if (environment.isStateLostWithPod !== true) return createFolderPlace(localFolder(cluster, environment));
  const named = podCopyLocation(cluster, environment);
  if (named === undefined) throw lostWithPodError(cluster);
  if (isEncrypted) return openUsualPlace(host, named, cluster, environment);
  throw new IchorError('refused', `a copy of etcd would be stored in ${named} unencrypted: set \`backup.recipients\``);
}

/** The destination for a new backup. Throws if the backup would be lost with the pod. */
export function durableBackupLocation(cluster: Cluster, environment: BackupEnvironment): string {
  const named = defaultBackupLocation(cluster, environment);
  if (environment.isStateLostWithPod === true && podCopyLocation(cluster, environment) === undefined)
    throw lostWithPodError(cluster);
  return named;
}

/** The place below `backup.to` for automatic etcd copies. Undefined without that key, and for simulated machines. */
export function copyLocation(cluster: Cluster, { simulated }: BackupEnvironment): string | undefined {
  const to = simulated === undefined ? cluster.backup?.to : undefined;
  return to === undefined ? undefined : copiesBelow(to, cluster);
}

export function copiesBelow(location: string, { name }: Cluster): string {
  return `${location.replace(/\/+$/, '')}/snapshots/${toPathSegment(name)}`;
}

/** A pod does not use a relative folder, because that would be inside the pod. */
function podCopyLocation(cluster: Cluster, environment: BackupEnvironment): string | undefined {
  const named = copyLocation(cluster, environment);
  return named !== undefined && (parseS3Address(named) !== undefined || isAbsolute(named)) ? named : undefined;
}

/** The error for a backup that would be lost with the pod. The fix is in the message, not a hint, because steps quote the message. */
function lostWithPodError({ name }: Cluster): IchorError {
  return new IchorError(
    'refused',
    `the etcd backup of ${name} would be lost with this pod: set \`backup.to\` to an S3 bucket, or mount a volume and set ICHOR_VOLUME to its path`,
  );
}

/** Splits a backup's location into its store and file name. Without a cluster, S3 credentials come from the environment. */
export async function openLocation(
  host: Host,
  location: string,
  cluster: Cluster | undefined,
): Promise<{ readonly place: BackupPlace; readonly name: string }> {
  const folder = parseS3Address(location)?.prefix === '' ? location : dirname(location);
  const isLocalFile = existsSync(resolve(host.cwd, location));

  return {
    place: await openPlace(host, isLocalFile ? asFolderLocation(folder) : folder, cluster),
    name: basename(location),
  };
}

/** Opens the default destination or a place below it. Unlike a place that a flag names, `backup.to` is not created on any path. */
export async function openUsualPlace(
  host: Host,
  named: string,
  cluster: Cluster,
  environment: BackupEnvironment,
): Promise<BackupPlace> {
  return guardedBy(declaredPlace(host, cluster, environment), await openPlace(host, named, cluster));
}

export async function openPlace(host: Host, named: string, cluster: Cluster | undefined): Promise<BackupPlace> {
  const problem = backupLocationProblem(named);
  if (problem !== undefined)
    throw new IchorError('invalid-input', `${named} is not a valid backup location: ${problem}`, {
      hint: 'For a directory of this name, write ./ before it. Without a cluster file, set the S3 endpoint in AWS_ENDPOINT_URL.',
    });

  const address = parseS3Address(named);
  if (address === undefined) return createFolderPlace(resolve(host.cwd, named), named);

  const { endpoint, region } = resolveS3Store(cluster?.backup?.s3, host.env);
  const accessKeyId = await resolveS3Credential(host, cluster, 'accessKeyId');
  const secretAccessKey = await resolveS3Credential(host, cluster, 'secretAccessKey');
  const { createS3Place } = await import('../../backup/places/s3.ts');

  return createS3Place({
    ...address,
    endpoint: endpoint ?? `https://s3.${region}.amazonaws.com`,
    region,
    accessKeyId,
    secretAccessKey,
    fetch: storeFetch(webFetch(host, readStoreCa(host, cluster))),
    signal: host.signal,
  });
}

function readStoreCa({ cwd, env }: Host, cluster: Cluster | undefined): string | undefined {
  const path = cluster?.backup?.caFile ?? env['AWS_CA_BUNDLE'];
  if (!path) return undefined;

  const subject = `${cluster?.backup?.caFile === undefined ? 'AWS_CA_BUNDLE' : '`backup.s3.ca`'} ${path}`;
  const hint = 'Specify a PEM file with the CA that signed the certificate of the S3 server.';
  let pem: string;

  try {
    pem = readTextFile(resolve(cwd, path), path);
  } catch (cause) {
    throw new IchorError('not-found', `${subject} cannot be read: ${describeFileError(cause)}`, { hint, cause });
  }

  if (pem.includes('-----BEGIN CERTIFICATE-----')) return pem;

  throw new IchorError('invalid-input', `${subject} has no PEM certificate`, { hint });
}

const S3_CREDENTIAL_VARIABLES = { accessKeyId: 'AWS_ACCESS_KEY_ID', secretAccessKey: 'AWS_SECRET_ACCESS_KEY' } as const;

async function resolveS3Credential(
  host: Host,
  cluster: Cluster | undefined,
  key: keyof typeof S3_CREDENTIAL_VARIABLES,
): Promise<string> {
  const reference = cluster && parseSecretReference(cluster.backup?.s3[key], cluster.file);
  if (cluster !== undefined && reference !== undefined)
    return resolveCredential(resolverOf(host, cluster), 'token', reference);
  if (host.env['AWS_SESSION_TOKEN'])
    throw new IchorError('secret-unavailable', 'AWS_SESSION_TOKEN is set, but Ichor cannot use temporary credentials', {
      hint: 'Use an access key, or copy the backup with `aws s3 cp`.',
    });

  const value = host.env[S3_CREDENTIAL_VARIABLES[key]];
  host.redactor.add([value ?? '']);
  if (value) return value;

  throw new IchorError(
    'secret-unavailable',
    `there are no credentials for S3: ${S3_CREDENTIAL_VARIABLES[key]} is not set`,
    {
      hint: `Set ${S3_CREDENTIAL_VARIABLES[key]}, or \`backup.s3.${key}\` in the cluster file.`,
    },
  );
}

/** The S3 client retries by itself, since it knows the store's errors. The store answers an upload only when the whole part has arrived. */
function storeFetch(fetch: Fetch): Fetch {
  return (url, init) => {
    const minutes = init?.body == null ? 2 : 15;
    return fetch(url, { ...init, isRetried: false, headersTimeoutMs: minutes * 60_000 });
  };
}
