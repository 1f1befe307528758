/**
 * Leaf certificates signed by one of the cluster's authorities: Talos API clients and servers, the Kubernetes administrator.
 */
import type { KeyObject } from 'node:crypto';
import { IchorError } from '../base/errors.ts';
import type { Random } from '../base/system.ts';
import {
  loadAsn1,
  signCertificate,
  type CertificateContent,
  type KeyPurpose,
  type KeyUse,
  type Subject,
} from './certificate.ts';
import { inspectCertificate, readCertificate } from './inspect.ts';
import { algorithmOf } from './key-types.ts';
import { generateKey, publicKeyDer, readPrivateKey } from './keys.ts';
import type { PemPair } from './pem.ts';

const HOUR_MS = 3_600_000;
/** Talos' own default for client certificates and for its kubeconfig: one year. */
const CLIENT_LIFETIME_MS: number = 8_760 * HOUR_MS;
/** A machine's own API certificate lives a day and is renewed by the machine. */
const SERVER_LIFETIME_MS: number = 24 * HOUR_MS;

interface IssueOptions {
  readonly now: Date;
  readonly random: Random;
  readonly ttlMs?: number;
}

export interface TalosClientOptions extends IssueOptions {
  /** `os:admin`, `os:operator`, `os:reader`, `os:etcd:backup`, `os:impersonator`. */
  readonly roles: readonly string[];
}

/** The subject holds only the roles, and the only key purpose is client authentication. Talos checks for exactly that. */
export async function issueTalosClientCertificate(authority: PemPair, options: TalosClientOptions): Promise<PemPair> {
  if (options.roles.length === 0) {
    throw new IchorError('invalid-input', 'a Talos client certificate needs a role', {
      hint: 'Specify at least one role, for example os:reader.',
    });
  }
  return issue(authority, {
    subject: { organization: [...new Set(options.roles)].sort() },
    uses: ['digitalSignature'],
    purposes: ['clientAuth'],
    ...lifetime(options, CLIENT_LIFETIME_MS, 0),
    random: options.random,
  });
}

export interface KubernetesClientOptions extends IssueOptions {
  /** Defaults to `admin`, and `organization` defaults to `system:masters`, as in Talos' admin kubeconfig. */
  readonly commonName?: string;
  readonly organization?: readonly string[];
}

/** Issues a Kubernetes client certificate. Like Talos, backdates it by ten seconds to tolerate clock skew. */
export async function issueKubernetesClientCertificate(
  authority: PemPair,
  options: KubernetesClientOptions,
): Promise<PemPair> {
  return issue(authority, {
    subject: { organization: options.organization ?? ['system:masters'], commonName: options.commonName ?? 'admin' },
    uses: ['digitalSignature', 'keyEncipherment'],
    purposes: ['clientAuth'],
    ...lifetime(options, CLIENT_LIFETIME_MS, 10_000),
    random: options.random,
  });
}

export interface ServerOptions extends IssueOptions {
  readonly subject?: Subject;
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  /** The extended key usages. Defaults to just `serverAuth`. */
  readonly purposes?: readonly KeyPurpose[];
}

export async function issueServerCertificate(authority: PemPair, options: ServerOptions): Promise<PemPair> {
  const { key: keyPem, publicKey } = await newKeyLike(authority, options.random);
  const crt = await issueForPublicKey(authority, publicKey, options);
  return { crt, key: keyPem };
}

/** Issues a certificate for an existing public key, as trustd does for a signing request. */
async function issueForPublicKey(authority: PemPair, publicKey: Uint8Array, options: ServerOptions): Promise<string> {
  return signLeaf(authority, publicKey, {
    subject: options.subject ?? {},
    uses: ['digitalSignature'],
    purposes: options.purposes ?? ['serverAuth'],
    ...lifetime(options, SERVER_LIFETIME_MS, 0),
    dnsNames: options.dnsNames,
    ipAddresses: options.ipAddresses,
    random: options.random,
  });
}

/** Issues an intermediate certificate with the name and key of the other CA. A peer that trusts `authority` then trusts the other CA too. */
export async function crossSign(authority: PemPair, otherPem: string, random: Random): Promise<string> {
  const { organization, commonName, notBefore, notAfter } = inspectCertificate(otherPem);
  const [{ key, issuerName, keyId }, other] = await Promise.all([readSigner(authority), readIssuer(otherPem)]);
  const content: CertificateContent = {
    subject: { organization, commonName },
    issuerName,
    publicKey: new Uint8Array(readCertificate(otherPem).publicKey.export({ type: 'spki', format: 'der' })),
    notBefore,
    notAfter,
    uses: ['digitalSignature', 'keyCertSign'],
    purposes: ['clientAuth'],
    isAuthority: true,
    subjectKeyId: other.keyId,
    authorityKeyId: keyId,
  };

  return signCertificate(content, key, random);
}

interface Leaf extends Pick<CertificateContent, 'notBefore' | 'notAfter' | 'dnsNames' | 'ipAddresses'> {
  readonly subject: Subject;
  readonly uses: readonly KeyUse[];
  readonly purposes: readonly KeyPurpose[];
  readonly random: Random;
}

async function issue(authority: PemPair, leaf: Leaf): Promise<PemPair> {
  const { key, publicKey } = await newKeyLike(authority, leaf.random);
  return { crt: await signLeaf(authority, publicKey, leaf), key };
}

/** Generates a leaf key with the same algorithm as the CA's key (siderolabs/crypto x509.NewKeyPair). */
async function newKeyLike(
  authority: PemPair,
  random: Random,
): Promise<{ readonly key: string; readonly publicKey: Uint8Array }> {
  const key = await generateKey(algorithmOf((await readSigner(authority)).key), random);
  return { key, publicKey: publicKeyDer(readPrivateKey(key)) };
}

async function signLeaf(authority: PemPair, publicKey: Uint8Array, leaf: Leaf): Promise<string> {
  const { random, ...content } = leaf;
  const { key, issuerName, keyId } = await readSigner(authority);

  return signCertificate({ ...content, publicKey, issuerName, authorityKeyId: keyId }, key, random);
}

interface Signer extends Issuer {
  readonly key: KeyObject;
}

/** Cache of parsed CAs. Parsing costs more than signing, and one CA signs for all machines of a cluster. */
const signers = new WeakMap<PemPair, Signer>();

async function readSigner(authority: PemPair): Promise<Signer> {
  const known = signers.get(authority);
  if (known !== undefined) return known;
  const signer = { ...(await readIssuer(authority.crt)), key: readPrivateKey(authority.key) };
  signers.set(authority, signer);
  return signer;
}

interface Issuer {
  readonly issuerName: Uint8Array;
  readonly keyId: Uint8Array | undefined;
}

async function readIssuer(authorityPem: string): Promise<Issuer> {
  const { x509, schema } = await loadAsn1();
  const certificate = schema.AsnConvert.parse(readCertificate(authorityPem).raw, x509.Certificate);
  const { subject, extensions } = certificate.tbsCertificate;
  const found = extensions?.find((extension) => extension.extnID === x509.id_ce_subjectKeyIdentifier);
  const keyId =
    found === undefined ? undefined : schema.AsnConvert.parse(found.extnValue.buffer, x509.SubjectKeyIdentifier);

  return {
    issuerName: new Uint8Array(schema.AsnConvert.serialize(subject)),
    keyId: keyId === undefined ? undefined : new Uint8Array(keyId.buffer),
  };
}

function lifetime(
  options: IssueOptions,
  defaultMs: number,
  backdateMs: number,
): { readonly notBefore: Date; readonly notAfter: Date } {
  const now = options.now.getTime();
  return { notBefore: new Date(now - backdateMs), notAfter: new Date(now + (options.ttlMs ?? defaultMs)) };
}
