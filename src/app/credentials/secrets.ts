/** Locates and opens a cluster's secrets bundle, and issues credentials from it. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { DatabaseKeys } from '../../backup/database-file.ts';
import { wallClock } from '../../base/system.ts';
import type { KubernetesCredentials } from '../../kubernetes/port.ts';
import { kubernetesIdentity, talosIdentity } from '../../secrets/client-identity.ts';
import {
  draftBundle,
  loadRequiredBundle,
  type BundleProtection,
  type LoadBundleOptions,
  type LoadedBundle,
} from '../../secrets/bundle-file.ts';
import { generateBundle, type PendingBundle } from '../../secrets/bundle.ts';
import { IchorError } from '../../base/errors.ts';
import { namesOf } from '../../secrets/sops/data-key.ts';
import type { SopsRecipients } from '../../secrets/sops/key-rule.ts';
import { canEncryptFor, encryptAgeStream } from '../../secrets/age.ts';
import { recipientsOfFile } from '../../secrets/recipients.ts';
import { createSystemSources } from '../../secrets/system-sources.ts';
import type { Cluster } from '../../spec/model.ts';
import type { TalosCredentials } from '../../talos-api/port.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { sayWarning, type Host } from '../environment/host.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import { oldestTalosOf } from '../../spec/node-features.ts';
import { noteGeneratedBundle } from './new-bundle.ts';

/** Lifetime of a run's own credentials. It does not apply to credentials written for the user. */
const RUN_CREDENTIALS_MS = 24 * 3_600_000;

export interface Credentials {
  readonly talos: TalosCredentials;
  readonly kubernetes: KubernetesCredentials;
}

export async function openBundle(host: Host, cluster: Cluster): Promise<SecretsBundle> {
  const path = bundlePath(host, cluster);
  return report(
    host,
    await loadRequiredBundle({
      path,
      exec: secretCommands(host, cluster),
      env: host.env,
      identities: clusterSecretSources(host, cluster).identities,
      now: wallClock.date(),
    }),
  );
}

/** Empty if the bundle is missing or not encrypted. */
export async function bundleRecipients(host: Host, cluster: Cluster): Promise<SopsRecipients> {
  const path = bundlePath(host, cluster);
  const text = existsSync(path) ? await readFile(path, 'utf8') : '';
  return (await recipientsOfFile(text, path, identitiesOf(host, cluster))) ?? { recipients: [] };
}

/** The bundle's plain age recipients plus `backup.recipients`. Empty only if the bundle is not encrypted: otherwise that is refused. */
export async function backupRecipients(host: Host, cluster: Cluster): Promise<readonly string[]> {
  const ofBundle = await bundleRecipients(host, cluster);
  const plain = await Promise.all(ofBundle.recipients.map(async (one) => ((await canEncryptFor([one])) ? one : [])));
  const all = [...new Set([...plain.flat(), ...(cluster.backup?.recipients ?? [])])];
  if (all.length > 0 || namesOf(ofBundle).length === 0) return all;

  throw new IchorError(
    'refused',
    `backups cannot be encrypted: they need a plain age key, and ${cluster.secrets} has only ${namesOf(ofBundle).join(', ')}`,
    {
      hint: 'Make one with `age-keygen`, keep its private half safe, and set `backup: { recipients: [age1…] }` in the cluster file.',
    },
  );
}

/** Returns a function that encrypts for the backup recipients, or undefined if there are no recipients. */
async function createSnapshotEncryptor(
  host: Host,
  cluster: Cluster,
): Promise<((chunks: AsyncIterable<Uint8Array>) => Promise<AsyncIterable<Uint8Array>>) | undefined> {
  const recipients = await backupRecipients(host, cluster);
  return recipients.length === 0 ? undefined : (chunks) => encryptAgeStream(chunks, recipients);
}

/** The user's age keys. Works without a cluster file. */
export function identitiesOf(host: Host, cluster: Cluster | undefined): DatabaseKeys['identities'] {
  return (
    cluster === undefined ? createSystemSources({ ...host, folder: host.cwd }) : clusterSecretSources(host, cluster)
  ).identities;
}

/** The keys for encrypting and decrypting etcd snapshots. Decryption uses the same age keys as the secrets bundle. */
export function snapshotKeys(host: Host, cluster: Cluster): DatabaseKeys {
  return {
    encryptor: () => createSnapshotEncryptor(host, cluster),
    identities: clusterSecretSources(host, cluster).identities,
  };
}

/** Whether the cluster has secrets yet. */
export function hasBundle(host: Host, cluster: Cluster): boolean {
  return existsSync(bundlePath(host, cluster));
}

/**
 * Generates an in-memory bundle for observing a cluster that has no secrets yet. The service account key is ECDSA, since an RSA key takes
 * seconds to generate and no tokens are verified with it.
 */
export function throwawayBundle(host: Host, talos: string): Promise<SecretsBundle> {
  return generateBundle({ talos, now: wallClock.date(), random: host.random, serviceAccountKey: 'ecdsa-p256' });
}

/** The secrets of a run that may create a cluster. */
export interface RunSecrets {
  readonly bundle: SecretsBundle | PendingBundle;
  /** Writes the bundle to disk. Present only if the bundle is new. */
  readonly keep?: () => Promise<void>;
}

/** Opens the existing bundle, or drafts a new one that `keep` writes. A new bundle is encrypted unless `protection` says otherwise. */
export async function openOrDraftBundle(
  host: Host,
  cluster: Cluster,
  protection?: BundleProtection,
): Promise<RunSecrets> {
  if (hasBundle(host, cluster)) return { bundle: await openBundle(host, cluster) };

  const draft = await draftBundle({
    path: bundlePath(host, cluster),
    now: wallClock.date(),
    random: host.random,
    identities: identitiesOf(host, cluster),
    content: { kind: 'new', talos: oldestTalosOf(cluster) },
    protection,
  }).catch((reason: unknown) => Promise.reject(withLostBundleHint(reason, cluster)));

  return {
    bundle: draft.bundle,
    async keep() {
      const kept = await draft.keep();
      await noteGeneratedBundle(host, kept.bundle);
      host.say(`Created the secrets of ${cluster.name}: ${cluster.secrets}${kept.isEncrypted ? ', encrypted' : ''}.`);
      report(host, kept);
      const { reportAccess } = await import('./file-access.ts');
      await reportAccess(host, cluster.secrets);
    },
  };
}

/** No machine has been contacted yet, so the cluster may well exist, and its owner must not be sent to create new secrets. */
function withLostBundleHint(reason: unknown, { secrets }: Cluster): unknown {
  if (!(reason instanceof IchorError)) return reason;

  const lost = `${secrets} does not exist. If the cluster is already running, get that file from Git or a backup instead.`;
  return new IchorError(reason.code, reason.message, { hint: `${lost}\n${reason.hint ?? ''}`.trim(), cause: reason });
}

/** Issues an admin's certificates, except for an API for which credentials are `given`. */
export async function issueCredentials(
  bundle: SecretsBundle,
  host: Host,
  given: Partial<Credentials> = {},
): Promise<Credentials> {
  const options = { now: wallClock.date(), random: host.random, ttlMs: RUN_CREDENTIALS_MS };
  const [talos, kubernetes] = await Promise.all([
    given.talos ?? talosIdentity(bundle, { ...options, roles: ['os:admin'] }),
    given.kubernetes ?? kubernetesIdentity(bundle, options),
  ]);
  return { talos, kubernetes };
}

/** Options for opening the bundle file. Keys are looked up once, so that no passphrase prompt appears in the middle of a run. */
export function bundleFile(host: Host, cluster: Cluster): Omit<LoadBundleOptions, 'now'> {
  const { identities } = clusterSecretSources(host, cluster);
  let found: ReturnType<typeof identities> | undefined;

  return {
    path: bundlePath(host, cluster),
    exec: secretCommands(host, cluster),
    env: host.env,
    identities: () => (found ??= identities()),
  };
}

/** Returns undefined if files from Git may not run commands, since a vals reference can run any command. */
function secretCommands(host: Host, cluster: Cluster): LoadBundleOptions['exec'] {
  return host.confinement?.allowsExec === false ? undefined : clusterSecretSources(host, cluster).exec;
}

function bundlePath(host: Host, cluster: Cluster): string {
  return resolve(host.cwd, cluster.secrets);
}

function clusterSecretSources(host: Host, cluster: Cluster) {
  return createSystemSources({ ...host, folder: dirname(resolve(host.cwd, cluster.file)) });
}

function report(host: Host, loaded: LoadedBundle): SecretsBundle {
  host.redactor.add(secretValuesOf(loaded.bundle));
  const { warn = (text) => sayWarning(host, text) } = host;
  for (const warning of loaded.warnings) warn(warning);
  return loaded.bundle;
}
