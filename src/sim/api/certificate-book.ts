/**
 * Caches parsed certificates and issuer checks. The in-process transport treats every call as a connection, so verifying the same few
 * certificates thousands of times would dominate an upgrade's run time.
 */
import { X509Certificate } from 'node:crypto';

const BLOCK = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g;
const MAX_CERTIFICATES = 1_024;

export class CertificateCache {
  readonly #parsedByPem = new Map<string, X509Certificate>();
  readonly #issued = new Map<string, Map<string, boolean>>();
  readonly #contained = new Map<string, Map<string, boolean>>();

  /** Rejects invalid certificates as `X509Certificate` does. */
  read(pem: string): X509Certificate {
    const known = this.#parsedByPem.get(pem);
    if (known !== undefined) return known;

    const certificate = new X509Certificate(pem);
    if (this.#parsedByPem.size >= MAX_CERTIFICATES)
      for (const cache of [this.#parsedByPem, this.#issued, this.#contained]) cache.clear();
    this.#parsedByPem.set(pem, certificate);

    return certificate;
  }

  /** Checks the issuer's name and signature, following any intermediate certificates in `pem`. */
  isIssuedBy(pem: string, authority: string): boolean {
    return memoized(this.#issued, [pem, authority], () => {
      const chain = (pem.match(BLOCK) ?? []).map((block) => this.read(block));
      const signs = (issuer: X509Certificate | undefined, certificate: X509Certificate): boolean =>
        issuer !== undefined && certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);

      for (const [index, certificate] of chain.entries()) {
        if (signs(this.read(authority), certificate)) return true;
        if (chain[index + 1]?.ca !== true || !signs(chain[index + 1], certificate)) break;
      }

      return false;
    });
  }

  /** Whether the PEM bundle `trusted` contains the authority. */
  bundleContains(trusted: string, authority: string): boolean {
    return memoized(this.#contained, [trusted, authority], () => {
      const wanted = this.read(authority).fingerprint256;
      return (trusted.match(BLOCK) ?? []).some((block) => this.read(block).fingerprint256 === wanted);
    });
  }
}

/** Memoizes in nested maps, because a combined key of several kilobytes would be built and hashed on every call. */
function memoized(
  verdicts: Map<string, Map<string, boolean>>,
  [pem, authority]: readonly [string, string],
  answer: () => boolean,
): boolean {
  const ofPem = verdicts.get(pem) ?? new Map<string, boolean>();
  verdicts.set(pem, ofPem);
  const verdict = ofPem.get(authority) ?? answer();
  ofPem.set(authority, verdict);
  return verdict;
}
