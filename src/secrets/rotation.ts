/**
 * Rotation state in the bundle. The old secret stays in its field, and the new one is kept under `ichor.rotation` until every node has it.
 * Progress is not stored; it is read from the nodes.
 */
import type { Random } from '../base/system.ts';
import { createAuthority } from '../pki/authority.ts';
import { inspectCertificate } from '../pki/inspect.ts';
import { algorithmOf } from '../pki/key-types.ts';
import { generateKey, readPrivateKey } from '../pki/keys.ts';
import {
  currentEncryptionKey,
  nextSecretsKeyName,
  SECRET_NAMES,
  type SecretChange,
  type SecretName,
  type SecretsBundle,
  type SecretValue,
} from '../talos/secrets-bundle.ts';
import { SECRET_PATHS, secretIn } from './bundle-notes.ts';
import { decodePem, encodePair, encodePem, generateToken } from './bundle.ts';
import { fieldsOf } from '../base/record.ts';
import { successorAlgorithm, type KeyName } from './bundle-keys.ts';

interface GenerationContext {
  readonly now: Date;
  readonly random: Random;
  /** The oldest Talos version among the nodes. It decides the key types. */
  readonly talos: string;
}

const KEY_NAMES = {
  'talos-ca': 'os',
  'etcd-ca': 'etcd',
  'kubernetes-ca': 'k8s',
  'aggregator-ca': 'k8saggregator',
  'service-account-key': 'k8sserviceaccount',
} as const satisfies Partial<Record<SecretName, KeyName>>;

/** Returns the bundle with a new value stored next to each secret in `names`. `request` is the argument of `ichor rotate`. */
export async function beginRotation(
  bundle: SecretsBundle,
  { request, names }: { readonly request: string; readonly names: readonly SecretName[] },
  context: GenerationContext,
): Promise<SecretsBundle> {
  const next = await Promise.all(names.map(async (name) => [name, await newSecret(bundle, name, context)] as const));
  return { ...bundle, ichor: { ...bundle.ichor, rotation: { request, next: Object.fromEntries(next) } } };
}

async function newSecret(
  bundle: SecretsBundle,
  name: SecretName,
  { now, random, talos }: GenerationContext,
): Promise<SecretValue> {
  if (name === 'trustd-token' || name === 'bootstrap-token') return { key: generateToken(random) };
  if (name === 'secrets-key' || name === 'cluster-secret')
    return { key: Buffer.from(random.bytes(32)).toString('base64') };

  const { key, crt } = currentSecret(bundle, name);
  const algorithm = successorAlgorithm(KEY_NAMES[name], algorithmOf(readPrivateKey(decodePem(key))), talos);
  if (crt === undefined) return { key: encodePem(await generateKey(algorithm, random)) };

  const [organization] = inspectCertificate(decodePem(crt)).organization;
  // Give the new CA a unique name: both CAs are trusted during the rotation, and TLS libraries look up issuers by name.
  const commonName = `${name}-${Buffer.from(random.bytes(4)).toString('hex')}`;

  // Backdate the CA by an hour, so that a node with a slow clock accepts it.
  const since = new Date(now.getTime() - 3_600_000);
  return encodePair(await createAuthority({ algorithm, commonName, now: since, random, organization }));
}

function currentSecret(bundle: SecretsBundle, name: SecretName): SecretValue {
  if (name !== 'secrets-key') return secretIn(bundle, name) ?? { key: '' };
  const { secret, ...rest } = currentEncryptionKey(bundle);
  return { key: secret, ...rest };
}

/** The unfinished rotations. */
export function pendingRotations(bundle: SecretsBundle): readonly SecretChange[] {
  return SECRET_NAMES.flatMap((name) => {
    const next = bundle.ichor?.rotation?.next[name];
    if (next === undefined) return [];
    const named = name === 'secrets-key' && ({ name: nextSecretsKeyName(bundle), provider: 'secretbox' } as const);
    return { id: name, name, old: currentSecret(bundle, name), next: { ...next, ...named } };
  });
}

/** Returns the changes that remove retired Secrets keys from the nodes, the last stage of a rotation. Each id is the key's name. */
export function retirementsOf(bundle: SecretsBundle): readonly SecretChange[] {
  return (bundle.ichor?.retired ?? []).map(({ name, provider, secret }) => ({
    id: name,
    name: 'secrets-key',
    old: { key: secret, name, provider },
    next: currentSecret(bundle, 'secrets-key'),
  }));
}

/** Keeps the new secrets listed in `ids`, and records the others as skipped. */
export function skipOthers(bundle: SecretsBundle, ids: readonly string[]): SecretsBundle {
  const { rotation } = bundle.ichor ?? {};
  const skipped = [
    ...(rotation?.skipped ?? []),
    ...pendingRotations(bundle).flatMap(({ name }) => (ids.includes(name) ? [] : name)),
  ];

  return limitRotation(
    { ...bundle, ichor: { ...bundle.ichor, ...(rotation && { rotation: { ...rotation, skipped } }) } },
    ids,
  );
}

function limitRotation(bundle: SecretsBundle, ids: readonly string[]): SecretsBundle {
  const { rotation, ...notes } = bundle.ichor ?? {};
  const next = Object.entries(rotation?.next ?? {}).filter(([name]) => ids.includes(name));
  const left = rotation !== undefined &&
    next.length > 0 && { rotation: { ...rotation, next: Object.fromEntries(next) } };
  return { ...bundle, ichor: { ...notes, ...left } };
}

/** Replaces the old secrets with the new ones. Retired keys listed in `ids` are removed. */
export function finishRotation(bundle: SecretsBundle, ids: readonly string[], now: Date): SecretsBundle {
  const changes = pendingRotations(bundle);
  let result = limitRotation(
    bundle,
    changes.flatMap(({ id }) => (ids.includes(id) ? [] : id)),
  );
  for (const change of changes) if (ids.includes(change.id)) result = withSecret(result, change, now);
  const retired = (result.ichor?.retired ?? []).filter(({ name }) => !ids.includes(name));

  return { ...result, ichor: { ...result.ichor, retired } };
}

function withSecret(bundle: SecretsBundle, { name, next }: SecretChange, now: Date): SecretsBundle {
  const { ichor: notes = {}, secrets, cluster } = bundle;
  if (name === 'cluster-secret')
    return {
      ...bundle,
      cluster: { ...cluster, secret: next.key },
      ichor: { ...notes, digestKey: notes.digestKey ?? cluster.secret },
    };

  if (name === 'secrets-key') {
    const retired = [{ ...currentEncryptionKey(bundle), until: now.toISOString() }, ...(notes.retired ?? [])];
    return {
      ...bundle,
      secrets: { bootstraptoken: secrets.bootstraptoken, secretboxencryptionsecret: next.key },
      ichor: { ...notes, ...(next.name !== undefined && { secretsKeyName: next.name }), retired },
    };
  }

  const [section = '', entry = ''] = SECRET_PATHS[name];
  const value = section === 'certs' ? next : next.key;
  return { ...bundle, [section]: { ...fieldsOf(fieldsOf(bundle)[section]), [entry]: value } };
}
