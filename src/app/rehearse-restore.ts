/** Proves a backup without a cluster: an etcd serves it, and the bundle's key decrypts its Secrets. */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import type { UsedKey } from '../backup/contents.ts';
import type { StoredDatabase, WholeDatabase } from '../backup/database-file.ts';
import { fitOfKeys } from '../backup/stored-secret.ts';
import { tryInEtcd, type Served } from '../backup/trial-etcd.ts';
import { IchorError } from '../base/errors.ts';
import { wallClock } from '../base/system.ts';
import { readBundle } from '../secrets/bundle-file.ts';
import type { Cluster } from '../spec/model.ts';
import { encryptionKeysOf, type SecretsBundle } from '../talos/secrets-bundle.ts';
import type { Host } from './host.ts';
import { hasBundle, identitiesOf, openBundle } from './secrets.ts';

export interface Rehearsal {
  /** The version that has served it; undefined where there is no `etcd` on the PATH. */
  readonly servedBy: string | undefined;
  readonly objects: Readonly<Record<string, number>>;
  /** One Secret for each key in use, as NAMESPACE/NAME. */
  readonly decrypted: readonly { readonly secret: string; readonly key: string; readonly bundle: string }[];
  /** What this rehearsal could not show, in sentences. */
  readonly notChecked: readonly string[];
}

/** `look` must have counted the objects. Rejects where a restore would not work. */
export async function rehearseRestore(
  host: Host,
  { file, look }: { readonly file: StoredDatabase; readonly look: WholeDatabase },
  cluster: Cluster | undefined,
): Promise<Rehearsal> {
  const { objects = {}, secretKeys, kubernetesCa } = look.contents;
  if (kubernetesCa === undefined && secretKeys.length === 0)
    throw new IchorError('invalid-input', `${file.path} is an etcd database, but not of a Kubernetes cluster`);
  const served = await serve(host, file, look);
  const keys = await bundleFor(host, look, cluster);
  const notChecked = [
    ...(served === undefined ? ['No etcd was started: there is none on the PATH.'] : []),
    ...(keys === undefined ? ['No Secret was decrypted: neither the backup nor a cluster file has a bundle.'] : []),
    ...(secretKeys.length === 0 ? ['No Secret was decrypted: the snapshot has no encrypted one.'] : []),
  ];
  const decrypted = secretKeys.flatMap((used) => {
    if (keys === undefined) return [];
    const fit = fitOfKeys(asServed(used, served), encryptionKeysOf(keys.bundle));
    const secret = used.sample.key.replace('/registry/secrets/', '');
    if (fit === 'decrypts') return [{ secret, key: used.name, bundle: keys.name }];
    if (used.provider === 'kms') {
      notChecked.push(`The Secrets of the KMS ${used.name} were not decrypted.`);
      return [];
    }
    throw new IchorError(
      'failed',
      `${keys.name} has no key that decrypts the Secrets in ${file.path} (${used.provider} key ${used.name})`,
      {
        hint: 'A cluster restored with this bundle could read no Secret. Find the bundle from the time of the backup, unless a patch sets the key.',
      },
    );
  });
  return { servedBy: served?.version, objects, decrypted, notChecked };
}

/** The value that etcd has served, unless that Secret was deleted or written with another key since. */
function asServed(used: UsedKey, served: Served | undefined): UsedKey {
  const value = served?.values.get(used.sample.key);
  const isSame = value?.includes(`:${used.name}:`) === true;
  return value !== undefined && isSame ? { ...used, sample: { key: used.sample.key, value } } : used;
}

async function serve(host: Host, file: StoredDatabase, look: WholeDatabase): Promise<Served | undefined> {
  const program = findProgram(host, 'etcd');
  if (program === undefined) return undefined;
  const keys = look.contents.secretKeys.map(({ sample }) => sample.key);
  const trial = { program, chunks: file.read(), snapshot: look, keys, clock: wallClock, signal: host.signal };
  const served = await tryInEtcd(trial);
  const count = Object.values(look.contents.objects ?? {}).reduce((sum, one) => sum + one, 0);
  if (served.count === count) return served;
  throw new IchorError('failed', `etcd serves ${served.count} keys from ${file.path}, and the file has ${count}`, {
    hint: 'Do not rely on this backup. Take a new one with `ichor backup`.',
  });
}

/** The backup's own bundle comes first: on the bad day there may be no other. */
async function bundleFor(
  host: Host,
  { archive }: WholeDatabase,
  cluster: Cluster | undefined,
): Promise<{ readonly bundle: SecretsBundle; readonly name: string } | undefined> {
  const own = archive?.files.find(({ path }) => path === archive.manifest.bundle);
  if (own !== undefined) {
    const name = `the backup's ${own.path}`;
    const options = { path: name, env: host.env, identities: identitiesOf(host, cluster) };
    return { bundle: (await readBundle(Buffer.from(own.content).toString(), options, false)).bundle, name };
  }
  if (cluster === undefined || !hasBundle(host, cluster)) return undefined;
  return { bundle: await openBundle(host, cluster), name: cluster.secrets };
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
