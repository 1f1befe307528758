/**
 * Finds keys and tokens by their shape in a stream of files, and tells whether a client certificate beside its key still opens a cluster.
 * A talosconfig has no secret of the bundle, so the search for known values cannot find it.
 */
import { createPublicKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { decodeText } from '../base/text-file.ts';
import { inspectCertificate, readCertificate, splitCertificates } from '../pki/inspect.ts';
import { readPrivateKey } from '../pki/keys.ts';
import type { SecretName } from '../talos/secrets-bundle.ts';
import { decodePem } from './bundle.ts';
import type { KnownSecret } from './known-secrets.ts';
import { SecretSearch } from './secret-search.ts';
import { BASE64_PEM, shapedTextsIn, type ShapedText } from './secret-shapes.ts';

/** It never has the value. */
export type LeakedKey =
  /** The key of a client certificate that has not expired, and that `authority` has issued. */
  | { readonly kind: 'client'; readonly authority: KnownSecret; readonly isAdmin: boolean }
  /** Any other key or token that is not among the known secrets. */
  | { readonly kind: 'unknown'; readonly what: string };

/** The secrets of a bundle that sign credentials. Each of them is enough to issue an administrator's credential. */
export const SIGNING_KEYS: ReadonlySet<SecretName | undefined> = new Set([
  'talos-ca',
  'kubernetes-ca',
  'etcd-ca',
  'aggregator-ca',
  'service-account-key',
] as const);

const ADMIN_GROUPS: ReadonlySet<string> = new Set(['os:admin', 'system:masters']);
/** The parts of a large file overlap by this much, which holds a key and its certificate. */
const OVERLAP_LENGTH = 32 * 1024;

export class LeakedKeySearch {
  readonly #known: readonly KnownSecret[];
  readonly #now: Date;
  #knownSearch: SecretSearch | undefined;
  #authorities: ReadonlyMap<KnownSecret, KeyObject> | undefined;
  #tail = '';

  constructor(known: readonly KnownSecret[], now: Date) {
    this.#known = known;
    this.#now = now;
  }

  /** Takes the parts of each file in order. Known secrets are left out, since `SecretSearch` reports them by name. */
  read(part: Buffer, isLast: boolean): readonly LeakedKey[] {
    const text = this.#tail + textOfBytes(part);
    this.#tail = isLast ? '' : text.slice(-OVERLAP_LENGTH);

    const unknown = shapedTextsIn(text).filter((shaped) => !this.#isKnown(shaped));
    const certificates = unknown.some(({ rule }) => rule === 'plaintext-key') ? certificatesIn(text) : [];

    return unknown.map((shaped) => this.#validClient(shaped, certificates) ?? { kind: 'unknown', what: shaped.what });
  }

  #isKnown({ text }: ShapedText): boolean {
    this.#knownSearch ??= new SecretSearch(this.#known);

    return this.#knownSearch.read(Buffer.from(text), true).length > 0;
  }

  #validClient({ text }: ShapedText, certificates: readonly X509Certificate[]): LeakedKey | undefined {
    const key = certificates.length === 0 ? undefined : parsedOrUndefined(() => readPrivateKey(pemText(text)));
    if (key === undefined) return undefined;

    this.#authorities ??= publicKeysOfAuthorities(this.#known);

    for (const certificate of certificates.filter((candidate) => candidate.checkPrivateKey(key))) {
      const { notAfter, organization } = inspectCertificate(certificate);
      const [authority] = [...this.#authorities].find(([, publicKey]) => certificate.verify(publicKey)) ?? [];

      if (authority !== undefined && notAfter > this.#now)
        return { kind: 'client', authority, isAdmin: organization.some((group) => ADMIN_GROUPS.has(group)) };
    }

    return undefined;
  }
}

/** During a rotation, the bundle has the old and the new CA, and the nodes accept both. */
function publicKeysOfAuthorities(known: readonly KnownSecret[]): ReadonlyMap<KnownSecret, KeyObject> {
  const authorities = new Map<KnownSecret, KeyObject>();

  for (const secret of known.filter(({ name }) => SIGNING_KEYS.has(name))) {
    const key = parsedOrUndefined(() => readPrivateKey(pemText(secret.credentials[0] ?? '')));
    if (key !== undefined) authorities.set(secret, createPublicKey(key));
  }

  return authorities;
}

function certificatesIn(text: string): readonly X509Certificate[] {
  return [text, ...(text.match(BASE64_PEM) ?? [])]
    .flatMap((written) => splitCertificates(pemText(written)))
    .flatMap((pem) => parsedOrUndefined(() => readCertificate(pem)) ?? []);
}

/** Undoes base64, and the escaped line breaks of JSON. */
function pemText(written: string): string {
  return written.startsWith('LS0t') ? decodePem(written) : written.replaceAll(/\\+[nr]/g, '\n');
}

/** All shapes are ASCII, so only UTF-16 needs decoding. PowerShell redirects output in it. */
function textOfBytes(bytes: Buffer): string {
  const isUtf16 = bytes[0] === 0xff || bytes[0] === 0xfe;
  const decoded = isUtf16 ? parsedOrUndefined(() => decodeText(bytes, 'the file')) : undefined;

  return decoded ?? bytes.toString('latin1');
}

/** An old file may hold anything, such as a shortened example of a key. */
function parsedOrUndefined<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}
