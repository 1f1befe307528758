/**
 * Keeps parsed certificates, and the result of checking who issued them. In process every call counts as a connection: a cluster's few
 * certificates would be parsed and verified thousands of times, which took most of the time of whole upgrades.
 */
import { X509Certificate } from 'node:crypto';

const BLOCK = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g;

export class CertificateBook {
  readonly #read = new Map<string, X509Certificate>();
  readonly #issued = new Map<string, Map<string, boolean>>();
  readonly #held = new Map<string, Map<string, boolean>>();

  /** Rejects invalid certificates as `X509Certificate` does. */
  read(pem: string): X509Certificate {
    const known = this.#read.get(pem);
    if (known !== undefined) return known;
    const certificate = new X509Certificate(pem);
    this.#read.set(pem, certificate);
    return certificate;
  }

  /** By name and by signature, also through the intermediate certificates that follow the first one in the text. */
  isIssuedBy(pem: string, authority: string): boolean {
    return once(this.#issued, [pem, authority], () => {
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

  /** Whether the authority is among those of a text with one or more. */
  holds(trusted: string, authority: string): boolean {
    return once(this.#held, [trusted, authority], () => {
      const wanted = this.read(authority).fingerprint256;
      return (trusted.match(BLOCK) ?? []).some((block) => this.read(block).fingerprint256 === wanted);
    });
  }
}

/** By two texts and not by one that has both: a new text of some thousand letters would be made and hashed for every call. */
function once(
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
