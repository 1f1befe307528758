/**
 * Shamir's secret sharing, as SOPS uses it for files with several key groups (hashicorp/vault, `shamir.Combine`). Each byte of the secret is the
 * value at 0 of a polynomial over GF(2⁸). A share holds the polynomials' values at one x, followed by x itself.
 */

/** Recovers the secret. Too few shares give a wrong result, which the caller detects through the MAC. */
export function combineShares(shares: readonly Uint8Array[]): Uint8Array {
  const length = Math.min(...shares.map((share) => share.length)) - 1;
  const points = shares.map((share) => share[share.length - 1] ?? 0);
  const weights = points.map((x, own) =>
    points.reduce(
      (weight, other, index) => (index === own ? weight : gfMultiply(weight, gfDivide(other, other ^ x))),
      1,
    ),
  );

  return Uint8Array.from({ length }, (_, at) =>
    shares.reduce((sum, share, index) => sum ^ gfMultiply(share[at] ?? 0, weights[index] ?? 0), 0),
  );
}

/** Multiplies in the AES field, modulo x⁸ + x⁴ + x³ + x + 1. */
function gfMultiply(left: number, right: number): number {
  let product = 0;
  let factor = left;

  for (let bits = right; bits > 0; bits >>= 1) {
    if ((bits & 1) === 1) product ^= factor;
    factor = (factor << 1) ^ (factor >= 0x80 ? 0x11b : 0);
  }

  return product;
}

/** Divides in GF(2⁸), where the inverse of a non-zero x is x^254. */
function gfDivide(left: number, right: number): number {
  let inverse = 1;
  for (let count = 0; count < 254; count += 1) inverse = gfMultiply(inverse, right);
  return gfMultiply(left, inverse);
}
