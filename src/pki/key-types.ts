/** The key types that Ichor can use with Talos, how each one signs, and how strong it is. */
import type { KeyObject } from 'node:crypto';
import { IchorError } from '../base/errors.ts';

type RsaAlgorithm = `rsa-${number}`;
type EcdsaAlgorithm = keyof typeof CURVES;

export type KeyAlgorithm = 'ed25519' | EcdsaAlgorithm | RsaAlgorithm;

/** OpenSSL's name of each curve. */
export const CURVES = {
  'ecdsa-p256': 'prime256v1',
  'ecdsa-p384': 'secp384r1',
  'ecdsa-p521': 'secp521r1',
} as const;

interface KeyType {
  /** The OID of a certificate's signature algorithm. */
  readonly signature: string;
  /** Null if the algorithm hashes the message itself. */
  readonly digest: string | null;
  /** The security strength in bits (NIST SP 800-57). */
  readonly strength: number;
}

const KEY_TYPES: Readonly<Record<Exclude<KeyAlgorithm, RsaAlgorithm>, KeyType>> = {
  ed25519: { signature: '1.3.101.112', digest: null, strength: 128 },
  'ecdsa-p256': { signature: '1.2.840.10045.4.3.2', digest: 'sha256', strength: 128 },
  'ecdsa-p384': { signature: '1.2.840.10045.4.3.3', digest: 'sha384', strength: 192 },
  'ecdsa-p521': { signature: '1.2.840.10045.4.3.4', digest: 'sha512', strength: 256 },
};

/** The modulus sizes that NIST gives for each strength. */
const RSA_STRENGTHS = [
  [1024, 80],
  [2048, 112],
  [3072, 128],
  [7680, 192],
  [15_360, 256],
] as const;

export function keyTypeOf(algorithm: KeyAlgorithm): KeyType {
  if (!isRsa(algorithm)) return KEY_TYPES[algorithm];

  const bits = rsaBits(algorithm);
  const [size, strength] = RSA_STRENGTHS.findLast(([least]) => bits >= least) ?? [bits, 0];

  return {
    // Talos signs with SHA-512 for RSA of any size.
    signature: '1.2.840.113549.1.1.13',
    digest: 'sha512',
    // A size between two rows, such as 4096, is stronger than the lower row.
    strength: bits > size ? strength + 1 : strength,
  };
}

export function isRsa(algorithm: KeyAlgorithm): algorithm is RsaAlgorithm {
  return algorithm.startsWith('rsa-');
}

export function isEcdsa(algorithm: string): algorithm is EcdsaAlgorithm {
  return algorithm in CURVES;
}

/**
 * Node.js reads and signs with ML-DSA, but cannot use it with Talos. Go 1.27 leaves ML-DSA out of the TLS extension
 * signature_algorithms_cert, and OpenSSL then sends no client certificate that has such a signature.
 */
export function isMlDsa({ asymmetricKeyType }: KeyObject): boolean {
  return asymmetricKeyType?.startsWith('ml-dsa-') === true;
}

export function rsaBits(algorithm: RsaAlgorithm): number {
  return Number(algorithm.slice('rsa-'.length));
}

/** Accepts a private or a public key. Throws for any other type. */
export function algorithmOf(key: KeyObject): KeyAlgorithm {
  const type: string = key.asymmetricKeyType ?? 'unknown';
  const { namedCurve, modulusLength } = key.asymmetricKeyDetails ?? {};

  if (type === 'ed25519') return type;
  if (type === 'rsa' && modulusLength !== undefined) return `rsa-${modulusLength}`;

  const [ecdsa = ''] = Object.entries(CURVES).find(([, curve]) => curve === namedCurve) ?? [];
  if (isEcdsa(ecdsa)) return ecdsa;

  const described = type === 'ec' ? `an EC key on the curve ${namedCurve ?? 'of its own'}` : `a key of type ${type}`;
  throw new IchorError('invalid-input', `${described} is not supported`, {
    hint: 'The supported types are Ed25519, RSA, and ECDSA with P-256, P-384 or P-521.',
  });
}

/** The hash and the `alg` header of a JSON Web Token that this key signs. Kubernetes signs tokens only with RSA and ECDSA. */
export function tokenSigningOf(key: KeyObject): { readonly alg: string; readonly digest: string } {
  const algorithm = algorithmOf(key);
  if (algorithm === 'ecdsa-p384') return { alg: 'ES384', digest: 'sha384' };
  if (algorithm === 'ecdsa-p521') return { alg: 'ES512', digest: 'sha512' };

  return { alg: isRsa(algorithm) ? 'RS256' : 'ES256', digest: 'sha256' };
}
