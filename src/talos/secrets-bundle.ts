/**
 * The shape of a cluster's secrets bundle in memory: the keys of the file that `talosctl gen secrets` writes, and `ichor`. Reading,
 * writing, checking and encrypting such files belongs to `src/secrets/`.
 */

/** A certificate and its key. Each is PEM in single-line standard base64, as in the secrets file. */
export interface BundleCertificate {
  readonly crt: string;
  readonly key: string;
}

export interface BundleKey {
  readonly key: string;
}

export interface SecretsBundle {
  readonly cluster: { readonly id: string; readonly secret: string };
  readonly secrets: {
    readonly bootstraptoken: string;
    /** A fresh bundle has exactly one of these two keys, depending on its version contract. */
    readonly secretboxencryptionsecret?: string;
    readonly aescbcencryptionsecret?: string;
  };
  readonly trustdinfo: { readonly token: string };
  readonly certs: {
    readonly etcd: BundleCertificate;
    readonly k8s: BundleCertificate;
    readonly k8saggregator: BundleCertificate;
    readonly k8sserviceaccount: BundleKey;
    readonly os: BundleCertificate;
  };
  /** Present only after `ichor rotate`. talosctl ignores this key. */
  readonly ichor?: BundleNotes;
}

export const SECRET_NAMES = [
  'talos-ca',
  'trustd-token',
  'etcd-ca',
  'bootstrap-token',
  'aggregator-ca',
  'service-account-key',
  'secrets-key',
  'kubernetes-ca',
  'cluster-secret',
] as const;

export type SecretName = (typeof SECRET_NAMES)[number];

export const SECRET_TITLES: Readonly<Record<SecretName, string>> = {
  'talos-ca': 'Talos CA',
  'trustd-token': 'trustd token',
  'etcd-ca': 'etcd CA',
  'bootstrap-token': 'bootstrap token',
  'aggregator-ca': 'aggregator CA',
  'service-account-key': 'service account key',
  'secrets-key': 'Secrets key',
  'kubernetes-ca': 'Kubernetes CA',
  'cluster-secret': 'cluster secret',
};

/** One secret, as the bundle writes it. A CA also has `crt`; a Secrets key also has `name` and `provider`. */
export interface SecretValue extends Partial<Pick<EncryptionKey, 'name' | 'provider'>> {
  readonly key: string;
  readonly crt?: string;
}

export interface SecretChange {
  /** Equals `name`, unless a retired Secrets key is being dropped: then it is that key's name. */
  readonly id: string;
  readonly name: SecretName;
  readonly old: SecretValue;
  readonly next: SecretValue;
}

/** A key with which the API server encrypts Secrets. Each stored value names its key. */
export interface EncryptionKey {
  readonly provider: 'secretbox' | 'aescbc';
  readonly name: string;
  readonly secret: string;
}

export interface RetiredKey extends EncryptionKey {
  /** The time (RFC 3339) since which no Secret was encrypted with this key, if known. */
  readonly until?: string;
}

export interface BundleNotes {
  /** An unfinished rotation: the argument of `ichor rotate`, and the new secrets. */
  readonly rotation?: {
    readonly request: string;
    readonly next: Readonly<Partial<Record<SecretName, SecretValue>>>;
    /** Secrets that `all` could not rotate, kept so that the run that finishes the rotation reports them too. */
    readonly skipped?: readonly SecretName[];
  };
  /** The name of the key that encrypts Kubernetes Secrets. Default: `key2`, the name that Talos uses. */
  readonly secretsKeyName?: string;
  /** Earlier Secrets keys, the newest first. They only decrypt, so that older backups can be restored. */
  readonly retired?: readonly RetiredKey[];
  /** The original cluster secret, kept as the key for digests stored in the cluster so that they stay valid after a rotation. */
  readonly digestKey?: string;
}

export function currentEncryptionKey({ secrets, ichor }: SecretsBundle): EncryptionKey {
  const { secretboxencryptionsecret: secret, aescbcencryptionsecret: older = '' } = secrets;
  if (secret === undefined) return { provider: 'aescbc', name: 'key1', secret: older };
  return { provider: 'secretbox', name: ichor?.secretsKeyName ?? 'key2', secret };
}

/** New names start at `key3`, because Talos reserves `key1` and `key2`. */
export function nextSecretsKeyName(bundle: SecretsBundle): string {
  return `key${Math.max(2, Number(currentEncryptionKey(bundle).name.slice(3)) || 0) + 1}`;
}

/** The encryption key first, then the decrypt-only keys: from an unfinished rotation, and retired. */
export function encryptionKeysOf(bundle: SecretsBundle): readonly EncryptionKey[] {
  const secret = bundle.ichor?.rotation?.next['secrets-key']?.key;
  const next =
    secret === undefined ? [] : [{ provider: 'secretbox', name: nextSecretsKeyName(bundle), secret } as const];
  return [currentEncryptionKey(bundle), ...next, ...(bundle.ichor?.retired ?? [])];
}
