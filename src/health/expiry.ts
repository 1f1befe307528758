/** The expiry of a certificate. */

export interface Expiry {
  readonly name: string;
  readonly source: 'bundle' | 'client' | 'node';
  /** A file, or the name of a node. */
  readonly place: string;
  /** RFC 3339. Absent for keys and tokens, which never expire. */
  readonly expiresAt?: string;
  /** `revoked`: the certificate was not issued by the bundle's CA, which the nodes use. */
  readonly state: 'valid' | 'expiring' | 'expired' | 'revoked';
  /** Who renews the certificate, or the command that does. */
  readonly renewal: string;
  /** The command that renews the certificate now. */
  readonly fix: string;
}

/** A leaf certificate is reported this long before it expires. */
export const NOTICE_MS: number = 30 * 86_400_000;

/** Describes an expiring, expired or revoked certificate in one sentence. */
export function expiryText({ name, source, place, state, expiresAt = '' }: Expiry): string {
  const subject = {
    bundle: `The ${name}`,
    client: `The certificate in ${place}`,
    node: `The ${name} certificate of ${place}`,
  }[source];
  if (state === 'revoked') return `${subject} was not issued by the cluster's current CA.`;

  return `${subject} ${state === 'expired' ? 'expired' : 'expires'} on ${expiresAt.slice(0, 10)}.`;
}
