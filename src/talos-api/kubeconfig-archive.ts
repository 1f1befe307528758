/**
 * Parses the `Kubeconfig` response, a gzipped tar with one entry. Talos never closes the tar writer, so the end blocks and possibly the padding
 * are missing. Strict tar readers reject that, so this module parses the POSIX ustar format itself.
 */
import { gunzipSync } from 'node:zlib';
import { messageOf } from '../base/errors.ts';
import { TalosApiError } from './errors.ts';

const HEADER_BYTES = 512;

export function readKubeconfigArchive(archive: Uint8Array): string {
  const tar = gunzipArchive(archive);
  if (tar.length < HEADER_BYTES)
    throw unreadableKubeconfigError(`the archive holds ${tar.length} bytes, too few for an entry`);

  const name = field(tar, 0, 100);
  if (name !== 'kubeconfig') throw unreadableKubeconfigError(`its first entry is ${JSON.stringify(name)}`);

  const size = Number.parseInt(field(tar, 124, 12).trim(), 8);
  if (!Number.isSafeInteger(size)) throw unreadableKubeconfigError('the size of its entry cannot be read');

  const content = tar.subarray(HEADER_BYTES, HEADER_BYTES + size);
  if (content.length < size) throw unreadableKubeconfigError(`it ends after ${content.length} of ${size} bytes`);

  return new TextDecoder().decode(content);
}

function gunzipArchive(archive: Uint8Array): Uint8Array {
  try {
    return new Uint8Array(gunzipSync(archive));
  } catch (cause) {
    throw unreadableKubeconfigError(messageOf(cause));
  }
}

/** A header field: bytes up to the first NUL. */
function field(tar: Uint8Array, start: number, length: number): string {
  const bytes = tar.subarray(start, start + length);
  const end = bytes.indexOf(0);
  return new TextDecoder().decode(end < 0 ? bytes : bytes.subarray(0, end));
}

function unreadableKubeconfigError(why: string): TalosApiError {
  return new TalosApiError('failed', `the node's kubeconfig cannot be read: ${why}`);
}
