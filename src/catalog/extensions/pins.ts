/**
 * Extensions that are pinned by digest: `tailscale@sha256:…`, or the image as the catalogue of Talos lists it. A schematic takes names only, so a
 * pin selects nothing: it is compared with the digest that the factory would use.
 */
import { shortName } from './extensions.ts';

const PINNED = /^(?:ghcr\.io\/(siderolabs\/[\w.-]+)(?::[\w.+-]+)?|([\w./-]+))@(sha256:[0-9a-f]{64})$/;

export interface PinnedExtensions {
  readonly extensions: readonly string[];
  /** Digests by short extension name. Absent if nothing is pinned. */
  readonly digests?: Readonly<Record<string, string>>;
}

/** Separates names from digests. Other text passes through for the linter. Pinning an inherited extension does not list it twice. */
export function splitPins(written: readonly string[]): PinnedExtensions {
  const extensions: string[] = [];
  const digests: Record<string, string> = {};

  for (const text of written) {
    const [, image, name = image ?? text, digest] = PINNED.exec(text) ?? [];
    if (digest !== undefined) digests[shortName(name)] = digest;
    const isListed = shortName(name) in digests && extensions.some((one) => shortName(one) === shortName(name));
    if (!isListed) extensions.push(name);
  }

  return Object.keys(digests).length === 0 ? { extensions } : { extensions, digests };
}
