/** Parses image references like go-containerregistry's `name.ParseReference` with weak validation, which fills in defaults. */

import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';

export interface ImageReference {
  readonly hasDigest: boolean;
}

/** Returns undefined for an invalid reference. */
export function imageReference(text: string, minor: TalosMinor): ImageReference | undefined {
  const shortest = isAtLeastMinor(minor, '1.15') ? 1 : 2;
  const at = text.indexOf('@');
  if (at >= 0) {
    const digest = text.slice(at + 1);
    const base = text.slice(0, at);
    if (!/^sha256:[0-9a-f]{64}$/.test(digest) && !/^sha512:[0-9a-f]{128}$/.test(digest)) return undefined;
    return isTagOrRepository(base, shortest) ? { hasDigest: true } : undefined;
  }

  return isTagOrRepository(text, shortest) ? { hasDigest: false } : undefined;
}

function isTagOrRepository(text: string, shortest: number): boolean {
  const colon = text.lastIndexOf(':');
  // A colon before the last slash belongs to the registry's port.
  const hasTag = colon >= 0 && !text.slice(colon).includes('/');
  const tag = hasTag ? text.slice(colon + 1) : undefined;
  if (tag !== undefined && tag !== '' && !/^[A-Za-z0-9_.-]{1,128}$/.test(tag)) return false;
  return isRepository(hasTag ? text.slice(0, colon) : text, shortest);
}

function isRepository(text: string, shortest: number): boolean {
  const slash = text.indexOf('/');
  const first = slash < 0 ? '' : text.slice(0, slash);
  const hasRegistry = slash >= 0 && (/[.:]/.test(first) || first === 'localhost');
  const repository = hasRegistry ? text.slice(slash + 1) : text;
  if (hasRegistry && !isRegistry(first)) return false;
  return repository.length >= shortest && repository.length <= 255 && /^[a-z0-9_./-]+$/.test(repository);
}

function isRegistry(text: string): boolean {
  return /^(?:\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._~-]+)(?::[0-9]+)?$/.test(text);
}
