/** Published checksums (`sha512sum.txt` of a Talos release) and the hashing of files by content. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { IchorError } from '../../base/errors.ts';

export interface Checksum {
  readonly algorithm: 'sha256' | 'sha512';
  /** Lower-case hexadecimal. */
  readonly hex: string;
}

/** Streams the file: images are too large to be held in memory. */
export async function hashFile(path: string, algorithm: Checksum['algorithm']): Promise<string> {
  const hash = createHash(algorithm);
  for await (const chunk of createReadStream(path)) hash.update(chunk);
  return hash.digest('hex');
}

/**
 * Finds the checksum of `file` in the output of `sha256sum` or `sha512sum`. `file` must be the published name. Throws if the list lacks that
 * name, since nothing would be verified.
 */
export function checksumFor(list: string, file: string): Checksum {
  for (const line of list.split('\n')) {
    const match = /^([0-9a-fA-F]{64}|[0-9a-fA-F]{128}) [ *](.+)$/.exec(line.trimEnd());
    if (match === null) continue;
    const [, hex = '', path = ''] = match;
    if (path.split('/').at(-1) === file)
      return { algorithm: hex.length === 64 ? 'sha256' : 'sha512', hex: hex.toLowerCase() };
  }
  throw new IchorError('not-found', `the checksum list has no entry for ${file}`, {
    hint: 'Use the name under which the file was published.',
  });
}
