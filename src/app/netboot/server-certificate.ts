/** Issues a TLS certificate for an Ichor server from the cluster's CA, which configured machines already trust. */
import { isIP } from 'node:net';
import { inspectCertificate } from '../../pki/inspect.ts';
import { issueServerCertificate } from '../../pki/issue.ts';
import { toOpenSslPem } from '../../pki/keys.ts';
import type { PemPair } from '../../pki/pem.ts';
import type { Random } from '../../base/system.ts';

/** A short lifetime would add no security: the key never leaves this process, which also holds the CA's key. */
const LIFETIME_MS = 365 * 24 * 3_600_000;

export interface CertificateRequest {
  readonly authority: PemPair;
  /** The IP addresses and DNS names that clients use. */
  readonly hosts: readonly string[];
  readonly now: number;
  readonly random: Random;
}

/** Backdates the certificate to the CA's start date, for machines whose clock is behind. */
export async function issueOwnCertificate(
  request: CertificateRequest,
): Promise<{ readonly cert: string; readonly key: string }> {
  const { authority, hosts, now, random } = request;
  const { notBefore } = inspectCertificate(authority.crt);
  const { crt, key } = await issueServerCertificate(authority, {
    now: notBefore,
    ttlMs: Math.max(0, now - notBefore.getTime()) + LIFETIME_MS,
    random,
    dnsNames: hosts.filter((host) => isIP(host) === 0),
    ipAddresses: hosts.filter((host) => isIP(host) !== 0),
  });

  return { cert: crt, key: toOpenSslPem(key) };
}
