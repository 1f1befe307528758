/**
 * Checks that the parameters of an RSA key are consistent. OpenSSL accepts a key with a corrupted character; Go, and so Talos and Kubernetes,
 * rejects it.
 */
import type { KeyObject } from 'node:crypto';

/** The checks of Go's `crypto/rsa` `Validate`: the modulus is the product of the primes, the exponents are inverses, and the CRT values match. */
export function isSoundRsa(key: KeyObject): boolean {
  const { n, e, d, p, q, dp, dq, qi } = key.export({ format: 'jwk' });
  const [modulus, publicExponent, privateExponent, first, second] = [n, e, d, p, q].map(numberOf);
  if (!modulus || !publicExponent || !privateExponent || !first || !second || first <= 1n || second <= 1n) return false;

  const one = first - 1n;
  const other = second - 1n;

  return (
    first * second === modulus &&
    (publicExponent * privateExponent) % one === 1n &&
    (publicExponent * privateExponent) % other === 1n &&
    numberOf(dp) === privateExponent % one &&
    numberOf(dq) === privateExponent % other &&
    ((numberOf(qi) ?? 0n) * second) % first === 1n
  );
}

function numberOf(text: string | undefined): bigint | undefined {
  return text === undefined || text === '' ? undefined : BigInt(`0x${Buffer.from(text, 'base64url').toString('hex')}`);
}
