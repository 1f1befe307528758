/**
 * Extracts a bundle from a control plane's machine config (formats 1.11 to 1.15, or the `get machineconfig` resource), a Kubernetes PKI folder
 * or a Terraform state.
 */
import { readYamlDocuments } from '../base/yaml-text.ts';
import { isRecord } from '../base/record.ts';
import { join } from 'node:path';
import { IchorError } from '../base/errors.ts';
import { parsePem } from '../pki/pem.ts';
import type { Random } from '../base/system.ts';
import type { RetiredKey, SecretsBundle } from '../talos/secrets-bundle.ts';
import { encodePem, generateBundle, parseBundle } from './bundle.ts';
import { secretsKeysIn } from '../talos/secrets-keys.ts';

export type Extraction =
  | { readonly kind: 'bundle'; readonly bundle: SecretsBundle }
  | {
      readonly kind: 'partial';
      /** The config's `machine.type`, if set. */
      readonly machineType: string | undefined;
      /** Bundle field paths, such as `certs.os.key`. */
      readonly found: readonly string[];
      readonly missing: readonly string[];
      /** Tells the user why fields are missing and where to find them. */
      readonly explanation: string;
    };

/** Missing secrets are reported, never generated. `file` is used only in messages. */
export function bundleFromMachineConfig(text: string, file: string): Extraction {
  const documents = readDocuments(text, file);
  const legacy = documents.find((document) => !('kind' in document)) ?? {};
  const machineType = textAt(legacy, 'machine', 'type');
  const found = new Map<string, string>();
  const put = (place: string, value: string | undefined): void => {
    // Talos replaces secrets with asterisks for clients that may not read them.
    if (value !== undefined && value !== '' && !/^\*+$/.test(value)) found.set(place, value);
  };
  extractFromLegacyConfig(legacy, put);
  for (const document of documents)
    if (typeof document['kind'] === 'string') extractFromDocument(document['kind'], document, put);
  const missing = REQUIRED_FIELDS.filter((place) => !found.has(place));

  if (!found.has('secrets.secretboxencryptionsecret') && !found.has('secrets.aescbcencryptionsecret')) {
    missing.push('secrets.secretboxencryptionsecret');
  }

  if (missing.length === 0)
    return { kind: 'bundle', bundle: { ...bundleFromFields(found), ...rotatedKeys(documents) } };

  return {
    kind: 'partial',
    machineType,
    found: [...found.keys()],
    missing,
    explanation: explainMissingSecrets(file, machineType, text),
  };
}

export interface KubernetesPkiOptions {
  /** Undefined when there is no such file. */
  readonly readFile: (path: string) => Promise<string | undefined>;
  readonly talos: string;
  readonly now: Date;
  readonly random: Random;
  readonly bootstrapToken?: string;
}

/** Reads the CAs and the service-account key from a folder like `/etc/kubernetes/pki`, and generates the remaining secrets. */
export async function bundleFromKubernetesPki(folder: string, options: KubernetesPkiOptions): Promise<SecretsBundle> {
  const read = async (name: string): Promise<string> => {
    const text = await options.readFile(join(folder, name));
    if (text !== undefined && parsePem(text).length > 0) return encodePem(text);
    const why = text === undefined ? 'does not exist' : 'holds no PEM text';
    throw new IchorError('invalid-input', `${join(folder, name)} ${why}`, {
      hint: 'The directory must hold ca, etcd/ca and front-proxy-ca as .crt and .key, and sa.key, as kubeadm writes them.',
    });
  };
  const pair = async (name: string) => ({ crt: await read(`${name}.crt`), key: await read(`${name}.key`) });
  const certs = {
    k8s: await pair('ca'),
    etcd: await pair('etcd/ca'),
    k8saggregator: await pair('front-proxy-ca'),
    k8sserviceaccount: { key: await read('sa.key') },
  };

  return generateBundle({ ...options, certs });
}

/**
 * The `machine_secrets` of the Talos provider's `talos_machine_secrets` resource, as JSON or YAML: the same values under other
 * names (`bootstrap_token`, `k8s_aggregator`, `cert` for `crt`).
 */
export function bundleFromTerraform(text: string, file: string): SecretsBundle {
  const [document] = readYamlDocuments(text);
  const value: unknown = document?.errors.length === 0 ? document.toJS() : undefined;
  const secrets = findMachineSecrets(value);
  if (secrets === undefined) {
    throw new IchorError('invalid-input', `${file} holds no machine_secrets of the Talos provider`, {
      hint: 'Pass the output of: terraform show -json, or terraform output -json of machine_secrets.',
    });
  }

  const renamed = (from: unknown, names: Readonly<Record<string, string>>): Readonly<Record<string, unknown>> =>
    Object.fromEntries(
      Object.entries(isRecord(from) ? from : {}).flatMap(([key, child]) =>
        child === null ? [] : [[names[key] ?? key, child]],
      ),
    );
  const certs = Object.entries(
    renamed(secrets['certs'], { k8s_aggregator: 'k8saggregator', k8s_serviceaccount: 'k8sserviceaccount' }),
  );
  const bundle = {
    cluster: secrets['cluster'],
    secrets: renamed(secrets['secrets'], {
      bootstrap_token: 'bootstraptoken',
      secretbox_encryption_secret: 'secretboxencryptionsecret',
      aescbc_encryption_secret: 'aescbcencryptionsecret',
    }),
    trustdinfo: secrets['trustdinfo'],
    certs: Object.fromEntries(certs.map(([name, pair]) => [name, renamed(pair, { cert: 'crt' })])),
  };

  // JSON is valid YAML, so `parseBundle` can validate the shape and keys.
  return parseBundle(JSON.stringify(bundle), file);
}

const REQUIRED_FIELDS = [
  'cluster.id',
  'cluster.secret',
  'secrets.bootstraptoken',
  'trustdinfo.token',
  'certs.etcd.crt',
  'certs.etcd.key',
  'certs.k8s.crt',
  'certs.k8s.key',
  'certs.k8saggregator.crt',
  'certs.k8saggregator.key',
  'certs.k8sserviceaccount.key',
  'certs.os.crt',
  'certs.os.key',
];

type SetBundleField = (place: string, value: string | undefined) => void;
type Document = Readonly<Record<string, unknown>>;

function readDocuments(text: string, file: string): readonly Document[] {
  const documents: Document[] = [];
  for (const document of readYamlDocuments(text)) {
    if (document.errors.length > 0) throw new IchorError('invalid-input', `${file} cannot be parsed as YAML`);

    const value: unknown = document.toJS();
    if (!isRecord(value)) continue;

    // `talosctl get machineconfig -o yaml` wraps the config as text in a resource.
    const { spec } = value;
    if (isRecord(value['metadata']) && typeof spec === 'string') documents.push(...readDocuments(spec, file));
    else documents.push(value);
  }

  if (documents.length === 0) throw new IchorError('invalid-input', `${file} holds no machine config`);

  return documents;
}

function extractFromLegacyConfig(config: Document, put: SetBundleField): void {
  put('trustdinfo.token', textAt(config, 'machine', 'token'));
  put('certs.os.crt', textAt(config, 'machine', 'ca', 'crt'));
  put('certs.os.key', textAt(config, 'machine', 'ca', 'key'));
  put('cluster.id', textAt(config, 'cluster', 'id'));
  put('cluster.secret', textAt(config, 'cluster', 'secret'));
  put('secrets.bootstraptoken', textAt(config, 'cluster', 'token'));
  put('secrets.secretboxencryptionsecret', textAt(config, 'cluster', 'secretboxEncryptionSecret'));
  put('secrets.aescbcencryptionsecret', textAt(config, 'cluster', 'aescbcEncryptionSecret'));
  put('certs.k8s.crt', textAt(config, 'cluster', 'ca', 'crt'));
  put('certs.k8s.key', textAt(config, 'cluster', 'ca', 'key'));
  put('certs.k8saggregator.crt', textAt(config, 'cluster', 'aggregatorCA', 'crt'));
  put('certs.k8saggregator.key', textAt(config, 'cluster', 'aggregatorCA', 'key'));
  put('certs.k8sserviceaccount.key', textAt(config, 'cluster', 'serviceAccount', 'key'));
  put('certs.etcd.crt', textAt(config, 'cluster', 'etcd', 'ca', 'crt'));
  put('certs.etcd.key', textAt(config, 'cluster', 'etcd', 'ca', 'key'));
}

/** Talos 1.14 documents hold plain PEM, whereas the legacy format holds base64-encoded PEM. */
function extractFromDocument(kind: string, document: Document, put: SetBundleField): void {
  const pem = (...path: string[]): string | undefined => {
    const text = textAt(document, ...path);
    return text === undefined || !text.includes('-----BEGIN') ? undefined : encodePem(text);
  };
  switch (kind) {
    case 'DiscoveryIdentityConfig':
      put('cluster.id', textAt(document, 'clusterID'));
      put('cluster.secret', textAt(document, 'clusterSecret'));
      break;
    case 'KubeAPIServerCAConfig':
      put('certs.k8s.crt', pem('issuingCA', 'cert') ?? firstAcceptedCa(document));
      put('certs.k8s.key', pem('issuingCA', 'key'));
      break;
    case 'KubeAggregatorCAConfig':
      put('certs.k8saggregator.crt', pem('issuingCA', 'cert'));
      put('certs.k8saggregator.key', pem('issuingCA', 'key'));
      break;
    case 'EtcdCAConfig':
      put('certs.etcd.crt', pem('issuingCA', 'cert'));
      put('certs.etcd.key', pem('issuingCA', 'key'));
      break;
    case 'KubeServiceAccountConfig':
      put('certs.k8sserviceaccount.key', pem('issuer', 'privateKey'));
      break;
    case 'KubeEtcdEncryptionConfig':
      extractEncryptionKey(document, put);
      break;
  }
}

/** Recovers the state that `ichor rotate secrets-key` leaves in a config: the current encryption key's name, and the retired keys. */
function rotatedKeys(documents: readonly Document[]): Pick<SecretsBundle, 'ichor'> {
  const [first, ...others] = secretsKeysIn(documents);
  if (first?.provider !== 'secretbox' || !/^key([3-9]|\d{2,})$/.test(first.name)) return {};
  const retired = others.flatMap(({ provider, name, secret }): readonly RetiredKey[] =>
    secret !== undefined && (provider === 'secretbox' || provider === 'aescbc') ? [{ provider, name, secret }] : [],
  );
  return { ichor: { secretsKeyName: first.name, retired } };
}

function firstAcceptedCa(document: Document): string | undefined {
  const [first]: readonly unknown[] = Array.isArray(document['acceptedCAs']) ? document['acceptedCAs'] : [];
  return typeof first === 'string' ? encodePem(first) : undefined;
}

/** Like talosctl 1.14, finds the first resource that covers Secrets, and reads the first key of its first provider. */
function extractEncryptionKey(document: Document, put: SetBundleField): void {
  const config = document['config'];
  const resources = listAt(isRecord(config) ? config['resources'] : undefined);
  const covering = resources.find(
    (resource) => Array.isArray(resource['resources']) && resource['resources'].includes('secrets'),
  );
  const provider = listAt(covering?.['providers'])[0] ?? {};

  for (const kind of ['secretbox', 'aescbc'] as const) {
    const keys = provider[kind];
    const [key] = listAt(isRecord(keys) ? keys['keys'] : undefined);
    if (key !== undefined) put(`secrets.${kind}encryptionsecret`, textAt(key, 'secret'));
  }
}

function bundleFromFields(found: ReadonlyMap<string, string>): SecretsBundle {
  const at = (place: string): string => found.get(place) ?? '';
  const pair = (name: string) => ({ crt: at(`certs.${name}.crt`), key: at(`certs.${name}.key`) });
  const secretbox = found.get('secrets.secretboxencryptionsecret');
  const aescbc = found.get('secrets.aescbcencryptionsecret');

  return {
    cluster: { id: at('cluster.id'), secret: at('cluster.secret') },
    secrets: {
      bootstraptoken: at('secrets.bootstraptoken'),
      ...(secretbox === undefined ? {} : { secretboxencryptionsecret: secretbox }),
      ...(aescbc === undefined ? {} : { aescbcencryptionsecret: aescbc }),
    },
    trustdinfo: { token: at('trustdinfo.token') },
    certs: {
      etcd: pair('etcd'),
      k8s: pair('k8s'),
      k8saggregator: pair('k8saggregator'),
      k8sserviceaccount: { key: at('certs.k8sserviceaccount.key') },
      os: pair('os'),
    },
  };
}

function explainMissingSecrets(file: string, machineType: string | undefined, text: string): string {
  if (machineType === 'worker') {
    return `${file} is a worker. A worker has the tokens and CA certificates, but the private keys are on control planes only. Use a control plane, its config, or a backup of the bundle.`;
  }

  if (/\*{6}/.test(text)) {
    return `${file} was written with its secrets redacted. Read the config with a certificate of the role os:admin.`;
  }

  if (machineType === undefined) return `${file} has no machine.type: it is only a partial config.`;

  return `${file} is the config of a ${machineType} machine, but lacks some secrets of the bundle. Get those secrets from another control plane or a backup.`;
}

function findMachineSecrets(value: unknown): Document | undefined {
  if (Array.isArray(value)) return value.map(findMachineSecrets).find((found) => found !== undefined);
  if (!isRecord(value)) return undefined;
  if (isRecord(value['certs']) && isRecord(value['trustdinfo'])) return value;
  return Object.values(value)
    .map(findMachineSecrets)
    .find((found) => found !== undefined);
}

function textAt(value: unknown, ...path: string[]): string | undefined {
  let current = value;
  for (const key of path) current = isRecord(current) ? current[key] : undefined;
  return typeof current === 'string' ? current : undefined;
}

function listAt(value: unknown): readonly Document[] {
  return Array.isArray(value) ? value.filter(isRecord) : [];
}
