/** Identifies the caller of an API method: anonymous in maintenance mode, otherwise by the roles in its client certificate. */
import type { X509Certificate } from 'node:crypto';
import { knowsRole, type TalosVersion } from '../versions.ts';
import type { CertificateCache } from './certificate-book.ts';

export type Caller =
  | { readonly kind: 'anonymous' }
  | { readonly kind: 'certificate'; readonly roles: readonly string[] };

/** The OID for client authentication. Talos requires this to be a client certificate's only extended key usage. */
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

export type CertificateVerdict =
  | { readonly kind: 'accepted'; readonly roles: readonly string[] }
  /** The text of the TLS alert that the peer is sent. */
  | {
      readonly kind: 'refused';
      readonly alert:
        | 'certificate required'
        | 'unknown certificate authority'
        | 'expired certificate'
        | 'bad certificate';
    };

interface TrustContext {
  readonly authorities: readonly string[];
  readonly nowMs: number;
  readonly certificateCache: CertificateCache;
}

/** Checks a client certificate as a configured node does. */
export function verifyClientCertificate(
  pem: string | undefined,
  { authorities, nowMs, certificateCache }: TrustContext,
): CertificateVerdict {
  if (pem === undefined) return { kind: 'refused', alert: 'certificate required' };

  const certificate = certificateCache.read(pem);
  const isKnown = authorities.some((authority) => certificateCache.isIssuedBy(pem, authority));
  if (!isKnown) return { kind: 'refused', alert: 'unknown certificate authority' };
  if (nowMs > Date.parse(certificate.validTo) || nowMs < Date.parse(certificate.validFrom) - 1_000)
    return { kind: 'refused', alert: 'expired certificate' };
  if (!hasOnlyClientAuth(certificate)) return { kind: 'refused', alert: 'bad certificate' };

  return { kind: 'accepted', roles: rolesOf(certificate) };
}

/** In Node.js, `keyUsage` holds the extended key usage. */
export function hasOnlyClientAuth(certificate: X509Certificate): boolean {
  const usage: readonly string[] | undefined = certificate.keyUsage;
  return usage?.length === 1 && usage[0] === CLIENT_AUTH;
}

/** Caches roles, since the in-process transport checks the certificate on every call. */
const rolesCache = new WeakMap<X509Certificate, readonly string[]>();

export function rolesOf(certificate: X509Certificate): readonly string[] {
  const roles = rolesCache.get(certificate) ?? readRoles(certificate);
  rolesCache.set(certificate, roles);
  return roles;
}

function readRoles(certificate: X509Certificate): readonly string[] {
  // Node.js returns undefined for an empty subject.
  const subject: string | undefined = certificate.subject;
  return (subject ?? '')
    .split('\n')
    .flatMap((line) => line.split(' + '))
    .map((attribute) => attribute.trim())
    .filter((attribute) => attribute.startsWith('O='))
    .map((attribute) => attribute.slice(2));
}

/** The caller's roles that this Talos version recognises. */
export function effectiveRoles(caller: Caller, version: TalosVersion): readonly string[] {
  return caller.kind === 'anonymous' ? [] : caller.roles.filter((role) => knowsRole(version, role));
}
