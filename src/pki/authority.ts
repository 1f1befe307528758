/**
 * Certificate authorities as Talos makes them: self-signed, ten years, random key identifier.
 * Source: siderolabs/crypto, x509.NewSelfSignedCertificateAuthority.
 */
import type { Random } from '../base/system.ts';
import { signCertificate } from './certificate.ts';
import type { KeyAlgorithm } from './key-types.ts';
import { generateKey, publicKeyDer, readPrivateKey } from './keys.ts';
import type { PemPair } from './pem.ts';

const HOUR_MS = 3_600_000;
/** Talos' `x509.DefaultCertificateValidityDuration` for its authorities: 10 × 365 days. */
export const AUTHORITY_LIFETIME_MS: number = 87_600 * HOUR_MS;

export interface AuthorityOptions {
  readonly algorithm: KeyAlgorithm;
  /** If absent, the subject is empty, as in Talos' aggregator CA. */
  readonly organization?: string;
  readonly commonName?: string;
  readonly now: Date;
  readonly random: Random;
  readonly lifetimeMs?: number;
  /** An existing key in PEM, so that a renewed CA stays trusted. If absent, a new key is generated. */
  readonly key?: string;
}

export async function createAuthority(options: AuthorityOptions): Promise<PemPair> {
  const key = options.key ?? (await generateKey(options.algorithm, options.random));
  const signer = readPrivateKey(key);
  const crt = await signCertificate(
    {
      subject: {
        organization: options.organization === undefined ? undefined : [options.organization],
        commonName: options.commonName,
      },
      publicKey: publicKeyDer(signer),
      notBefore: options.now,
      notAfter: new Date(options.now.getTime() + (options.lifetimeMs ?? AUTHORITY_LIFETIME_MS)),
      uses: ['digitalSignature', 'keyCertSign'],
      purposes: ['serverAuth', 'clientAuth'],
      isAuthority: true,
      subjectKeyId: options.random.bytes(20),
    },
    signer,
    options.random,
  );

  return { crt, key };
}
