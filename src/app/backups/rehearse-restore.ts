/** Tests a backup without a cluster: loads it into a local etcd, and decrypts its Secrets with the bundle's key. */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import type { UsedKey } from '../../backup/contents.ts';
import type { StoredDatabase, WholeDatabase } from '../../backup/database-file.ts';
import { tryInEtcd, type EtcdTrialResult } from '../../backup/trial-etcd.ts';
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import type { Cluster } from '../../spec/model.ts';
import { findMissingKey, openArchivedKeys, tryKey, type KeySource } from './backup-keys.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { hasBundle, openBundle } from '../credentials/secrets.ts';

export interface Rehearsal {
  /** The version of etcd that served the backup. Undefined if `etcd` is not on the PATH. */
  readonly servedBy: string | undefined;
  readonly objects: Readonly<Record<string, number>>;
  /** The Secrets that were decrypted as a test, one for each encryption key in use. `secret` is NAMESPACE/NAME. */
  readonly decrypted: readonly { readonly secret: string; readonly key: string; readonly bundle: string }[];
  /** One sentence for each check that was skipped. */
  readonly notChecked: readonly string[];
}

/** Rejects if a restore would fail. `inspection` must include object counts. */
export async function rehearseRestore(
  host: Host,
  { file, inspection }: { readonly file: StoredDatabase; readonly inspection: WholeDatabase },
  cluster: Cluster | undefined,
): Promise<Rehearsal> {
  const { objects = {}, secretKeys, kubernetesCa } = inspection.contents;
  if (kubernetesCa === undefined && secretKeys.length === 0)
    throw new IchorError('invalid-input', `${file.path} is an etcd database, but not of a Kubernetes cluster`);

  const served = await loadIntoLocalEtcd(host, file, inspection);
  const used = secretKeys.map((key) => withServedSample(key, served));
  const keys = await chooseKeys(host, { path: file.path, archive: inspection.archive, used }, cluster);
  const notChecked = [
    ...(served === undefined
      ? ['Ichor did not test the backup in a local etcd, because `etcd` is not on the PATH.']
      : []),
    ...(keys === undefined ? ['No Secret was decrypted: neither the backup nor a cluster file has a bundle.'] : []),
    ...(secretKeys.length === 0 ? ['No Secret was decrypted: the snapshot contains no encrypted Secrets.'] : []),
  ];
  const decrypted: Rehearsal['decrypted'][number][] = [];
  if (keys === undefined) return { servedBy: served?.version, objects, decrypted, notChecked };

  for (const key of used) {
    const secret = key.sample.key.replace('/registry/secrets/', '');
    if ((await tryKey(key, keys)) === 'decrypts') decrypted.push({ secret, key: key.name, bundle: keys.name });
    else
      notChecked.push(
        `The Secrets encrypted with the ${key.provider === 'kms' ? 'KMS' : 'referenced key'} ${key.name} were not decrypted.`,
      );
  }

  return { servedBy: served?.version, objects, decrypted, notChecked };
}

/**
 * Each encryption key is tested on a sample Secret. This replaces the sample with the value that the local etcd returned, unless that Secret was
 * deleted or is now encrypted with another key.
 */
function withServedSample(used: UsedKey, served: EtcdTrialResult | undefined): UsedKey {
  const value = served?.values.get(used.sample.key);
  const isSame = value?.includes(`:${used.name}:`) === true;
  return value !== undefined && isSame ? { ...used, sample: { key: used.sample.key, value } } : used;
}

async function loadIntoLocalEtcd(
  host: Host,
  file: StoredDatabase,
  inspection: WholeDatabase,
): Promise<EtcdTrialResult | undefined> {
  const program = findProgram(host, 'etcd');
  if (program === undefined) return undefined;

  const keys = inspection.contents.secretKeys.map(({ sample }) => sample.key);
  const trial = { program, chunks: file.read(), snapshot: inspection, keys, clock: wallClock, signal: host.signal };
  const served = await tryInEtcd(trial);
  const count = Object.values(inspection.contents.objects ?? {}).reduce((sum, one) => sum + one, 0);
  if (served.count === count) return served;

  throw new IchorError('failed', `etcd serves ${served.count} keys from ${file.path}, but the file has ${count}`, {
    hint: 'Do not rely on this backup. Take a new one with `ichor backup`.',
  });
}

/**
 * Picks the bundle that decrypts the Secrets. Tries the backup's own bundle first, since a disaster may leave no other, then the cluster
 * file's. Undefined if neither exists; rejects if neither decrypts.
 */
async function chooseKeys(
  host: Host,
  {
    path,
    archive,
    used,
  }: Pick<WholeDatabase, 'archive'> & { readonly path: string; readonly used: readonly UsedKey[] },
  cluster: Cluster | undefined,
): Promise<(KeySource & { readonly name: string }) | undefined> {
  async function* candidates(): AsyncGenerator<KeySource & { readonly name: string }> {
    const own = archive && (await openArchivedKeys(host, archive, cluster));
    if (own !== undefined) yield { ...own, name: `the backup's ${archive?.manifest.bundle}` };
    if (cluster !== undefined && hasBundle(host, cluster))
      yield { cluster, bundle: await openBundle(host, cluster), name: cluster.secrets };
  }

  let problem: string | undefined;
  for await (const source of candidates()) {
    const missing = await findMissingKey(used, source);
    if (missing === undefined) {
      if (problem !== undefined) sayWarning(host, `${problem}. A restore needs ${source.name} too.`);
      return source;
    }
    problem ??= `${source.name} has no key that decrypts the Secrets in ${path} (${missing})`;
  }

  if (problem === undefined) return undefined;

  throw new IchorError('failed', problem, {
    hint: 'A cluster restored with this bundle could not read any Secret. Put the bundle from the time of the backup beside the cluster file.',
  });
}

function findProgram({ env, cwd }: Host, name: string): string | undefined {
  const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  return folders
    .map((folder) => resolve(cwd, folder, process.platform === 'win32' ? `${name}.exe` : name))
    .find((path) => {
      try {
        accessSync(path, constants.X_OK);
        return statSync(path).isFile();
      } catch {
        return false;
      }
    });
}
