/** Decides whether a backup is good, meaning that a cluster restored from the backup alone can decrypt its Secrets. */
import { posix } from 'node:path';
import { decodeStoredText } from '../../secrets/stored-text.ts';
import type { Archive, Project } from '../../backup/archive.ts';
import type { UsedKey } from '../../backup/contents.ts';
import type { WholeDatabase } from '../../backup/database-file.ts';
import { tryDecryptionKeys, type DecryptionKey, type KeyFit } from '../../backup/stored-secret.ts';
import { IchorError } from '../../base/errors.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { readBundle } from '../../secrets/bundle-file.ts';
import { loadCluster } from '../../spec/load.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { sampleOf, samplesFor, secretsOf } from '../../spec/node-features.ts';
import { configValues } from '../../talos/config-values.ts';
import { encryptionKeysOf, type SecretsBundle } from '../../talos/secrets-bundle.ts';
import { secretsKeysIn } from '../../talos/secrets-keys.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { identitiesOf, bundleFile } from '../credentials/secrets.ts';

/** The sources of a restored cluster's encryption keys. */
export interface KeySource {
  readonly bundle: SecretsBundle;
  /** The cluster, whose patches may set encryption keys beyond those in the bundle. */
  readonly cluster: Cluster | undefined;
}

/** Returns the first encryption key that the snapshot uses but `source` lacks, for example `secretbox key key3`. */
export async function findMissingKey(used: readonly UsedKey[], source: KeySource): Promise<string | undefined> {
  for (const key of used) {
    const fit = await tryKey(key, source);
    if (fit === 'missing' || fit === 'differs') return `${key.provider} key ${key.name}`;
  }
  return undefined;
}

/**
 * Returns `untried` if a KMS holds the key, or if a patch reads it from a secret reference. References are never resolved, because a backup
 * could use one to run any program.
 */
export async function tryKey(used: UsedKey, { bundle, cluster }: KeySource): Promise<KeyFit> {
  if (used.provider === 'kms') return 'untried';

  const fit = tryDecryptionKeys(used, encryptionKeysOf(bundle));
  if (fit === 'decrypts' || cluster === undefined) return fit;

  const keys = await renderKeys(cluster, bundle);
  const samples = new Set(secretsOf(cluster).map(sampleOf));
  const referenced = keys.filter(({ secret = '' }) => samples.has(secret));
  return tryDecryptionKeys(used, referenced) === 'missing' ? tryDecryptionKeys(used, keys) : 'untried';
}

/** Returns the encryption keys in the rendered configs, or none if rendering fails. A render error must not block the backup. */
async function renderKeys(cluster: Cluster, bundle: SecretsBundle): Promise<readonly DecryptionKey[]> {
  const { renderAll } = await import('../../observe/machine-config/render-nodes.ts');
  try {
    const rendered = renderAll(cluster, { bundle, features: samplesFor(cluster) }, controlPlanes(cluster));
    return [...rendered.values()].flatMap(({ config }) => secretsKeysIn(configValues(config) ?? []));
  } catch (reason) {
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}

/**
 * Returns the key that a stored backup's bundle lacks. Older backups do not record this, so the bundle is tested. If the bundle cannot be
 * opened, warns and returns undefined: a backup's recipient may have no key for the bundle.
 */
export async function findMissingKeyInBackup(
  host: Host,
  { archive, contents }: WholeDatabase,
  cluster: Cluster | undefined,
): Promise<string | undefined> {
  if (archive?.manifest.missingKey !== undefined) return archive.manifest.missingKey;
  try {
    const source = archive && (await openArchivedKeys(host, archive, cluster));
    return source && (await findMissingKey(contents.secretKeys, source));
  } catch (reason) {
    if (!(reason instanceof IchorError) || reason.code !== 'secret-unavailable') throw reason;
    sayWarning(host, `Ichor could not check that the backup's bundle decrypts its Secrets: ${reason.message}`);
    return undefined;
  }
}

/** Opens the bundle and cluster file inside a backup. Undefined if the backup has no bundle. `cluster` is used to locate the user's age keys. */
export async function openArchivedKeys(
  host: Host,
  { manifest, files }: Archive,
  cluster: Cluster | undefined,
): Promise<KeySource | undefined> {
  const bundle = await openIncludedBundle(host, { files, bundle: manifest.bundle }, cluster);
  if (bundle === undefined || manifest.clusterFile === undefined) return bundle && { bundle, cluster: undefined };

  const readFile = (name: string): string | undefined => {
    const file = files.find(({ path, namedAs }) => namedAs === name || path === posix.normalize(name));
    return file && decodeStoredText(file.content, name);
  };

  return { bundle, cluster: (await loadCluster({ path: manifest.clusterFile, readFile })).cluster };
}

/** Opens the copy of the bundle that is among these files; undefined if there is none. */
export async function openIncludedBundle(
  host: Host,
  { files, bundle }: Pick<Project, 'files' | 'bundle'>,
  cluster: Cluster | undefined,
): Promise<SecretsBundle | undefined> {
  const file = files.find(({ path }) => path === bundle);
  if (file === undefined) return undefined;

  const options = { path: `the backup's ${file.path}`, env: host.env, identities: identitiesOf(host, cluster) };
  const text = decodeStoredText(file.content, options.path);

  // A vals reference can run commands, so resolve references only if the backup's bundle is identical to the operator's own.
  const own = cluster && bundleFile(host, cluster);
  const exec = own !== undefined && readTextFileIfThere(own.path) === text ? own.exec : undefined;
  return (await readBundle(text, { ...options, exec }, false)).bundle;
}
