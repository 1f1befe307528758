/**
 * Recognises files that hold keys or credentials by their content, since their names say nothing. Text is searched in UTF-8 and UTF-16, also inside
 * tar, ISO, gzip and zip files. xz and zstd are not unpacked: boot images use them.
 */
import { constants, gunzipSync, inflateRawSync, type ZlibOptions } from 'node:zlib';
import { assignsSecret } from '../../base/secret-guesses.ts';

/** How much of a file is searched. Configs, and archives of them, are far smaller. */
export const SEARCHED_BYTES = 16 * 2 ** 20;

/** Returns the kind of secret file, such as "a talosconfig". Undefined if no key was found. */
export function findKeyMaterial(content: Buffer): string | undefined {
  for (const bytes of unpack(content)) {
    const found = findIn(bytes);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** etcd's storage engine, bbolt, begins its files with a page that has this number at byte 16. */
const BOLT_MAGIC = Buffer.from('edda0ced', 'hex');

function findIn(bytes: Buffer): string | undefined {
  if (bytes.subarray(16, 20).equals(BOLT_MAGIC)) return 'an etcd database';
  const text = decode(bytes);
  // Skip the looser text patterns for binary files: they would match message strings inside a kernel.
  const named = text.includes('\0') ? undefined : TEXT_FILES.find(([, matches]) => matches(text));
  return (named ?? KEYS.find(([, matches]) => matches(text)))?.[0];
}

type Pattern = readonly [what: string, matches: (text: string) => boolean];

/** Patterns for YAML and JSON files. */
const TEXT_FILES: readonly Pattern[] = [
  ['a machine config', (text) => hasKey(text, 'machine') && hasKey(text, 'token|key|ca')],
  ['a secrets bundle', (text) => hasKey(text, 'trustdinfo|bootstraptoken')],
  ['a kubeconfig', (text) => hasKey(text, 'users') && hasKey(text, 'client-key-data|token|password')],
  ['a talosconfig', (text) => hasKey(text, 'contexts') && hasKey(text, 'key')],
  ['a Kubernetes Secret', (text) => text.split(/^---/m).some(isFilledSecret)],
  ['a file with a token or password', assignsSecret],
];

/** Patterns that are specific enough for binary files too. */
const KEYS: readonly Pattern[] = [
  ['a private key', (text) => PEM_KEY.test(text) || hasEncodedKey(text)],
  ['an age key', (text) => /AGE-SECRET-KEY-(?:PQ-)?1[0-9A-Z]{58}/.test(text)],
  ['a file with a join token', (text) => /token["']?: ?["']?[a-z0-9]{6}\.[a-z0-9]{16}\b/i.test(text)],
  ['encrypted secrets', (text) => /ENC\[AES256_GCM,data:[\w+/]|^age-encryption\.org\/v1\n/.test(text)],
];

const PEM_KEY = /-----BEGIN [A-Z0-9 ]{0,30}PRIVATE KEY(?: BLOCK)?-----(?:\s|\\[rn]){1,200}[\w+/:, -]{16}/;

/** True if the text contains a base64-encoded PEM private key, the form that Talos and Kubernetes use. */
function hasEncodedKey(text: string): boolean {
  for (const [start] of text.matchAll(/LS0tLS1CRUdJTi[A-Za-z0-9+/]{38}/g))
    if (Buffer.from(start, 'base64').includes('PRIVATE KEY')) return true;
  return false;
}

function hasKey(text: string, names: string): boolean {
  return new RegExp(`(?:^|[\\s{,])["']?(?:${names})["']?[ \\t]*:`, 'im').test(text);
}

/** True for a Kubernetes Secret that has data. Helm charts also contain empty Secrets, which controllers fill in later. */
function isFilledSecret(manifest: string): boolean {
  return (
    /(?:^|[{,] ?|\n *(?="))"?kind"?: ?"?Secret\b/m.test(manifest) &&
    /(?:^|[\s{,])"?(?:data|stringData)"?:(?: *\r?\n +| ?\{\s*)["\w]/m.test(manifest)
  );
}

/** Decodes a file for searching. Handles UTF-16 too, since PowerShell's `>` redirection writes that encoding. */
function decode(bytes: Buffer): string {
  const isUtf16 = ['fffe', 'feff'].includes(bytes.toString('hex', 0, 2));
  return isUtf16 ? bytes.toString('latin1', 2).replaceAll('\0', '') : bytes.toString('latin1').replace(/^ï»¿/, '');
}

const ZIP_ENTRY = Buffer.from('PK\x03\x04', 'latin1');
const MAX_ZIP_ENTRIES = 1_000;

/** Yields the content itself, then its decompressed gzip or zip entries. */
function* unpack(content: Buffer): Generator<Buffer> {
  yield content;
  if (content.toString('hex', 0, 2) === '1f8b') yield inflateStart(gunzipSync, content);
  if (!content.subarray(0, 4).equals(ZIP_ENTRY)) return;

  for (let at = 0, count = 0; at >= 0 && at + 30 < content.length && count < MAX_ZIP_ENTRIES; count += 1) {
    const start = at + 30 + content.readUInt16LE(at + 26) + content.readUInt16LE(at + 28);
    yield inflateStart(inflateRawSync, content.subarray(start));
    at = content.indexOf(ZIP_ENTRY, at + 4);
  }
}

/** Decompresses as much of the start as fits the size limit. Returns an empty buffer for corrupt data. */
function inflateStart(inflate: (packed: Buffer, options: ZlibOptions) => Buffer, packed: Buffer): Buffer {
  for (const length of [SEARCHED_BYTES / 4, 2 ** 18, 2 ** 14]) {
    try {
      return inflate(packed.subarray(0, length), {
        finishFlush: constants.Z_SYNC_FLUSH,
        maxOutputLength: 2 * SEARCHED_BYTES,
      });
    } catch {
      // The output is too large, or later data is corrupt. Retry with a shorter prefix.
    }
  }
  return Buffer.alloc(0);
}
