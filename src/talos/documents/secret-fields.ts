/**
 * The machine config fields that hold secrets. These are the fields that Talos redacts before it shows a config (the `Redact` methods in
 * `pkg/machinery/config/types`), by kind. `*` is every item of a list or map, `**` any depth.
 */
import { isRecord } from '../effective/accessors.ts';

const KEY_OF_DISK = ['encryption.keys.*.static.passphrase'];
const VIP_TOKENS = ['vip.equinixMetal.apiToken', 'vip.hcloud.apiToken'];

const SECRET_FIELDS: Readonly<Record<string, readonly string[]>> = {
  v1alpha1: [
    ...['password', 'auth', 'identityToken'].map((field) => `machine.registries.config.*.auth.${field}`),
    'machine.registries.config.*.tls.clientIdentity.key',
    'machine.network.interfaces.*.wireguard.privateKey',
    ...VIP_TOKENS.flatMap((path) => [
      `machine.network.interfaces.*.${path}`,
      `machine.network.interfaces.*.vlans.*.${path}`,
    ]),
    'machine.systemDiskEncryption.*.keys.*.static.passphrase',
    'machine.token',
    'machine.ca.key',
    'cluster.secret',
    'cluster.token',
    'cluster.aescbcEncryptionSecret',
    'cluster.secretboxEncryptionSecret',
    'cluster.serviceAccount.key',
    'cluster.ca.key',
    'cluster.aggregatorCA.key',
    'cluster.etcd.ca.key',
  ],
  SideroLinkConfig: ['uniqueToken'],
  WireguardConfig: ['privateKey', 'peers.*.presharedKey'],
  HCloudVIPConfig: ['apiToken'],
  VolumeConfig: KEY_OF_DISK,
  UserVolumeConfig: KEY_OF_DISK,
  RawVolumeConfig: KEY_OF_DISK,
  SwapVolumeConfig: KEY_OF_DISK,
  RegistryTLSConfig: ['clientIdentity.key'],
  RegistryAuthConfig: ['password', 'auth', 'identityToken'],
  DiscoveryIdentityConfig: ['clusterSecret'],
  KubeAPIServerCAConfig: ['issuingCA.key'],
  KubeAggregatorCAConfig: ['issuingCA.key'],
  EtcdCAConfig: ['issuingCA.key'],
  KubeServiceAccountConfig: ['issuer.privateKey'],
  KubeEtcdEncryptionConfig: ['config.**.secret'],
};

/** The fields that every config gets from the secrets bundle, including certificates and ids. */
const BUNDLE_FIELDS: Readonly<Record<string, readonly string[]>> = {
  v1alpha1: [
    'machine.token',
    'machine.ca',
    'cluster.id',
    'cluster.secret',
    'cluster.token',
    'cluster.aescbcEncryptionSecret',
    'cluster.secretboxEncryptionSecret',
    'cluster.ca',
    'cluster.aggregatorCA',
    'cluster.serviceAccount',
    'cluster.etcd.ca',
  ],
  DiscoveryIdentityConfig: ['clusterID', 'clusterSecret'],
  KubeAPIServerCAConfig: ['issuingCA', 'acceptedCAs'],
  KubeAggregatorCAConfig: ['issuingCA'],
  EtcdCAConfig: ['issuingCA'],
  KubeServiceAccountConfig: ['issuer.privateKey'],
  KubeEtcdEncryptionConfig: ['config'],
};

/** Collects the values of a document's secret fields. */
export function secretFieldsIn(kind: string, document: unknown): readonly SecretFieldText[] {
  return (SECRET_FIELDS[kind] ?? []).flatMap((path) => textsUnder(document, path.split('.'), []));
}

export interface SecretFieldText {
  readonly path: readonly string[];
  readonly text: string;
}

/** True if the value at this path comes from the secrets bundle. */
export function isBundleField(kind: string, path: readonly string[]): boolean {
  return (BUNDLE_FIELDS[kind] ?? []).some((field) => {
    const steps = field.split('.');
    return steps.every((step, index) => path[index] === step);
  });
}

/** All paths in both tables, for the test that checks them against Talos' documents. */
export function secretFieldPaths(): readonly { readonly kind: string; readonly path: readonly string[] }[] {
  return [SECRET_FIELDS, BUNDLE_FIELDS].flatMap((table) =>
    Object.entries(table).flatMap(([kind, paths]) => paths.map((path) => ({ kind, path: path.split('.') }))),
  );
}

function textsUnder(value: unknown, pattern: readonly string[], path: readonly string[]): readonly SecretFieldText[] {
  const [step, ...rest] = pattern;
  if (step === undefined) {
    const isText = typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint';
    return isText && value !== '' ? [{ path, text: String(value) }] : [];
  }
  const items = Array.isArray(value)
    ? [...value.entries()].map(([index, item]) => [String(index), item] as const)
    : isRecord(value)
      ? Object.entries(value)
      : [];
  if (step === '**') {
    const here = textsUnder(value, rest, path);
    return [...here, ...items.flatMap(([key, item]) => textsUnder(item, pattern, [...path, key]))];
  }
  return items
    .filter(([key]) => step === '*' || key === step)
    .flatMap(([key, item]) => textsUnder(item, rest, [...path, key]));
}
