/** A folder whose files anybody on the network may fetch. It withholds keys, hidden files, and symlinks that point outside the folder. */
import { closeSync, openSync, readdirSync, readSync, realpathSync, statSync, type Dirent } from 'node:fs';
import { join, relative, sep } from 'node:path';
import type { ServedFile } from '../http/served-file.ts';
import { findKeyMaterial, SEARCHED_BYTES } from './key-material.ts';

export type PublicFile =
  | { readonly kind: 'file'; readonly file: ServedFile }
  | { readonly kind: 'missing' }
  | WithheldFile;

export interface WithheldFile {
  readonly kind: 'keys' | 'hidden' | 'link';
  /** The path relative to the folder. */
  readonly path: string;
  /** The reason, worded to follow the path in a sentence: "looks like a talosconfig". */
  readonly why: string;
}

export class PublicFolder {
  readonly #folder: string;
  /** Scan results by real path. A file is scanned again when it changes. */
  readonly #scanResults = new Map<string, { readonly stamp: string; readonly found: string | undefined }>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Checks the file's current content. An unreadable file counts as missing. */
  find(path: string): PublicFile {
    try {
      return this.#classifyFile(path);
    } catch {
      return { kind: 'missing' };
    }
  }

  /** Everything that is withheld, in the order of the paths. A withheld folder is one entry. */
  withheld(under = ''): readonly WithheldFile[] {
    return entriesOf(join(this.#folder, under)).flatMap((entry) => {
      const path = under === '' ? entry.name : `${under}/${entry.name}`;
      const found = this.find(path);
      if ('why' in found) return [found];
      return entry.isDirectory() ? this.withheld(path) : [];
    });
  }

  #classifyFile(path: string): PublicFile {
    const real = realpathSync(join(this.#folder, path));
    const parts = relative(realpathSync(this.#folder), real).split(sep);
    if (parts[0] === '..') return { kind: 'link', path, why: 'is a link that leads out of the directory' };

    // The history in `.git` is compressed, and may hold keys that were deleted since.
    if (parts.some((part) => part.startsWith('.'))) return { kind: 'hidden', path, why: 'is hidden' };

    const stats = statSync(real);
    if (!stats.isFile()) return { kind: 'missing' };

    const { ino, size, mtimeMs, ctimeMs } = stats;
    const stamp = `${ino} ${size} ${mtimeMs} ${ctimeMs}`;
    const before = this.#scanResults.get(real);
    const found = before?.stamp === stamp ? before.found : findKeyMaterial(readStart(real, size));
    this.#scanResults.set(real, { stamp, found });
    if (found !== undefined) return { kind: 'keys', path, why: `looks like ${found}` };

    return { kind: 'file', file: { path: real, sizeBytes: size, tag: `${size}-${Math.round(mtimeMs)}` } };
  }
}

function entriesOf(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).toSorted((one, other) => (one.name < other.name ? -1 : 1));
  } catch {
    return [];
  }
}

function readStart(path: string, sizeBytes: number): Buffer {
  const start = Buffer.alloc(Math.min(sizeBytes, SEARCHED_BYTES));
  const file = openSync(path, 'r');

  try {
    return start.subarray(0, readSync(file, start));
  } finally {
    closeSync(file);
  }
}
