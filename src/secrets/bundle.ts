/**
 * Parses, writes and generates secrets bundles in the format of `talosctl gen secrets`. The type is in `talos/secrets-bundle.ts`; encryption
 * and file access are in `bundle-file.ts`.
 */
import { isRecord } from '../base/record.ts';
import { IchorError } from '../base/errors.ts';
import { createAuthority } from '../pki/authority.ts';
import { generateKey } from '../pki/keys.ts';
import type { PemPair } from '../pki/pem.ts';
import type { Random } from '../base/system.ts';
import type { BundleCertificate, SecretsBundle } from '../talos/secrets-bundle.ts';
import { goScalar } from './go-scalar.ts';
import { positionOf, readYaml, type YamlSource } from './yaml-source.ts';
import { parseNotes, renderNotes } from './bundle-notes.ts';
import { BUNDLE_KIND, otherFile, refuseOtherFile } from '../spec/other-file.ts';
import { authorityAlgorithm, type KeyName } from './bundle-keys.ts';

export interface GenerateBundleOptions {
  /** The version contract (`v1.13` or `v1.13.9`). It determines the kind of encryption secret and the key types. */
  readonly talos: string;
  readonly now: Date;
  readonly random: Random;
  /** An existing token to use, like `talosctl gen secrets --kubernetes-bootstrap-token`. */
  readonly bootstrapToken?: string;
  /** Existing CAs to reuse, for example from a Kubernetes cluster that is migrating to Talos. */
  readonly certs?: Partial<SecretsBundle['certs']>;
  /** Defaults to the contract's algorithm. An RSA key takes a second to generate, so throwaway bundles can use ECDSA. */
  readonly serviceAccountKey?: 'rsa-4096' | 'ecdsa-p256';
}

/**
 * A bundle that is still being generated. Its RSA service-account key takes seconds on a background thread, and other work can start without
 * it.
 */
export interface PendingBundle {
  /** The bundle with a placeholder service-account key. Never send it to a machine. */
  readonly draft: SecretsBundle;
  readonly whole: Promise<SecretsBundle>;
}

export async function generateBundle(options: GenerateBundleOptions): Promise<SecretsBundle> {
  return (await beginBundle(options)).whole;
}

export async function beginBundle(options: GenerateBundleOptions): Promise<PendingBundle> {
  const { random, now } = options;
  const contract = bundleContract(options.talos);
  const given = options.certs ?? {};
  const keyOf = async (kind: BundleContract['serviceAccountKey']): Promise<{ readonly key: string }> =>
    given.k8sserviceaccount ?? { key: encodePem(await generateKey(kind, random)) };
  const serviceAccount = keyOf(options.serviceAccountKey ?? contract.serviceAccountKey);
  const authority = async (name: KeyName, organization?: string): Promise<BundleCertificate> =>
    encodePair(
      await createAuthority({
        algorithm: authorityAlgorithm(name, options.talos),
        now,
        random,
        organization,
      }),
    );
  const encryption = base64(random.bytes(32));
  const made = {
    // Standard base64, as talosctl 1.14.1 and later write for every contract. Nodes treat the id as an opaque string.
    cluster: { id: base64(random.bytes(32)), secret: base64(random.bytes(32)) },
    secrets: {
      bootstraptoken: options.bootstrapToken ?? generateToken(random),
      [contract.encryptionSecret]: encryption,
    },
    trustdinfo: { token: generateToken(random) },
  };
  const certs = {
    etcd: given.etcd ?? (await authority('etcd', 'etcd')),
    k8s: given.k8s ?? (await authority('k8s', 'kubernetes')),
    k8saggregator: given.k8saggregator ?? (await authority('k8saggregator')),
    os: given.os ?? (await authority('os', 'talos')),
  };

  return {
    draft: { ...made, certs: { ...certs, k8sserviceaccount: await keyOf('ecdsa-p256') } },
    whole: serviceAccount.then((k8sserviceaccount) => ({ ...made, certs: { ...certs, k8sserviceaccount } })),
  };
}

export interface BundleContract {
  readonly encryptionSecret: 'secretboxencryptionsecret' | 'aescbcencryptionsecret';
  readonly serviceAccountKey: 'rsa-4096' | 'ecdsa-p256';
}

/** Differences between Talos versions in a new bundle: secretbox after 1.2, an RSA service-account key after 1.6. */
export function bundleContract(talos: string): BundleContract {
  const minor = contractMinor(talos);
  return {
    encryptionSecret: minor > 2 ? 'secretboxencryptionsecret' : 'aescbcencryptionsecret',
    serviceAccountKey: minor > 6 ? 'rsa-4096' : 'ecdsa-p256',
  };
}

/** Generates a uniformly random `[0-9a-z]{6}.[0-9a-z]{16}` token. Bytes of 252 and above are discarded to avoid modulo bias. */
export function generateToken(random: Random): string {
  const alphabet = '0123456789abcdefghijklmnopqrstuvwxyz';
  let letters = '';
  while (letters.length < 22) {
    for (const byte of random.bytes(32)) if (byte < 252) letters += alphabet.charAt(byte % 36);
  }
  return `${letters.slice(0, 6)}.${letters.slice(6, 22)}`;
}

const SHAPE: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  cluster: { id: [], secret: [] },
  secrets: { bootstraptoken: [], secretboxencryptionsecret: [], aescbcencryptionsecret: [] },
  trustdinfo: { token: [] },
  certs: {
    etcd: ['crt', 'key'],
    k8s: ['crt', 'key'],
    k8saggregator: ['crt', 'key'],
    k8sserviceaccount: ['key'],
    os: ['crt', 'key'],
  },
};

/** Parses a plaintext bundle. Unknown and missing keys are errors with a source position. */
export function parseBundle(text: string, file = 'secrets.yaml'): SecretsBundle {
  // A damaged bundle gets the more exact errors below.
  if (!/^(certs|trustdinfo):/m.test(text)) refuseOtherFile(otherFile(file, text), BUNDLE_KIND);
  const source = readYaml(text, file);
  const value: unknown = source.document.toJS();
  if (!isRecord(value)) throw new IchorError('invalid-input', `${file} holds no secrets bundle`, { hint: BUNDLE_HINT });
  if ('sops' in value) {
    throw new IchorError('invalid-input', `${file} is encrypted with SOPS`, {
      hint: 'Decrypt the file first: ichor secrets decrypt, or sops decrypt.',
    });
  }

  const { ichor, ...own } = value;
  const notes = parseNotes(ichor, file);
  refuseForeignKeys(source, own, SHAPE, []);
  const required = (...path: string[]): string => requiredText(source, path);
  const optional = (key: string): string | undefined => {
    const found = source.document.getIn(['secrets', key]);
    return found === undefined || found === null || found === '' ? undefined : required('secrets', key);
  };
  const pair = (name: string): BundleCertificate => ({
    crt: required('certs', name, 'crt'),
    key: required('certs', name, 'key'),
  });
  const secretbox = optional('secretboxencryptionsecret');
  const aescbc = optional('aescbcencryptionsecret');

  return {
    cluster: { id: required('cluster', 'id'), secret: required('cluster', 'secret') },
    secrets: {
      bootstraptoken: required('secrets', 'bootstraptoken'),
      ...(secretbox === undefined ? {} : { secretboxencryptionsecret: secretbox }),
      ...(aescbc === undefined ? {} : { aescbcencryptionsecret: aescbc }),
    },
    trustdinfo: { token: required('trustdinfo', 'token') },
    certs: {
      etcd: pair('etcd'),
      k8s: pair('k8s'),
      k8saggregator: pair('k8saggregator'),
      k8sserviceaccount: { key: required('certs', 'k8sserviceaccount', 'key') },
      os: pair('os'),
    },
    ...(notes === undefined ? {} : { ichor: notes }),
  };
}

/** Writes the exact bytes of `talosctl gen secrets`, followed by any rotation state. */
export function renderBundle(bundle: SecretsBundle): string {
  const { cluster, secrets, trustdinfo, certs } = bundle;
  const lines = ['cluster:', ...entry(1, { id: cluster.id, secret: cluster.secret }), 'secrets:'];
  lines.push(
    ...entry(1, {
      bootstraptoken: secrets.bootstraptoken,
      aescbcencryptionsecret: secrets.aescbcencryptionsecret,
      secretboxencryptionsecret: secrets.secretboxencryptionsecret,
    }),
  );
  lines.push('trustdinfo:', ...entry(1, { token: trustdinfo.token }), 'certs:');

  for (const name of ['etcd', 'k8s', 'k8saggregator', 'k8sserviceaccount', 'os'] as const) {
    const certificate: Partial<BundleCertificate> = certs[name];
    lines.push(`    ${name}:`, ...entry(2, { crt: certificate.crt, key: certificate.key }));
  }

  return `${lines.join('\n')}\n${renderNotes(bundle.ichor)}`;
}

export function encodePem(pem: string): string {
  return Buffer.from(pem, 'utf8').toString('base64');
}

export function decodePem(text: string): string {
  return Buffer.from(text, 'base64').toString('utf8');
}

export function encodePair(pair: PemPair): BundleCertificate {
  return { crt: encodePem(pair.crt), key: encodePem(pair.key) };
}

export function decodePair(pair: BundleCertificate): PemPair {
  return { crt: decodePem(pair.crt), key: decodePem(pair.key) };
}

const BUNDLE_HINT =
  'A bundle is the file that talosctl gen secrets or talhelper gensecret writes: cluster, secrets, trustdinfo, certs.';

function entry(depth: number, values: Readonly<Record<string, string | undefined>>): string[] {
  const indent = '    '.repeat(depth);
  return Object.entries(values).flatMap(([key, value]) =>
    value === undefined ? [] : [`${indent}${key}: ${goScalar(value)}`],
  );
}

function refuseForeignKeys(
  source: YamlSource,
  value: Readonly<Record<string, unknown>>,
  shape: object,
  path: readonly string[],
): void {
  for (const [key, child] of Object.entries(value)) {
    const here = [...path, key];
    const known: unknown = Array.isArray(shape)
      ? shape.includes(key)
        ? []
        : undefined
      : Object.entries(shape).find(([name]) => name === key)?.[1];
    if (typeof known !== 'object' || known === null) {
      const names = Array.isArray(shape) ? shape : Object.keys(shape);
      throw new IchorError('invalid-input', `${source.file}: "${here.join('.')}" is not a key of a secrets bundle`, {
        where: positionOf(source, here),
        hint: `The keys allowed here are: ${names.join(', ')}. Other secrets belong in a separate file.`,
      });
    }

    if (isRecord(child)) refuseForeignKeys(source, child, known, here);
  }
}

function requiredText(source: YamlSource, path: readonly string[]): string {
  const value: unknown = source.document.getIn(path);
  if (typeof value === 'string' && value !== '') return value;

  const what = value === undefined || value === null || value === '' ? 'is missing or empty' : 'must be a string';
  throw new IchorError('invalid-input', `${source.file}: ${path.join('.')} ${what}`, {
    where: positionOf(source, path),
    hint: BUNDLE_HINT,
  });
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}

/** Parses a version contract as Talos does: the major must be 1, and the patch is ignored. */
function contractMinor(version: string): number {
  const match = /^v?1\.(\d+)(?:$|[.-])/.exec(version);
  if (match === null) {
    throw new IchorError('invalid-input', `"${version}" is not a Talos version`, {
      hint: 'Write the version like v1.13 or v1.13.9.',
    });
  }

  return Number(match[1]);
}
