/** Reads the checksum that a factory publishes for an image. Only the enterprise edition has checksums; the public factory answers 402. */
import { timeoutSignal } from '../../base/system.ts';
import { checksumFor, hashFile, type Checksum } from '../cache/checksum.ts';
import { responseError, request, type Fetch } from '../http.ts';

/** Undefined if the factory publishes no checksum. Verification is then limited to the file's size, type and content. */
export async function readPublishedChecksum(
  fetch: Fetch,
  url: string,
  signal?: AbortSignal,
): Promise<Checksum | undefined> {
  const response = await request(fetch, `${url}.sha256`, signal === undefined ? {} : { signal });
  if (response.ok) {
    const list = await response.text();
    // Some servers answer every request with a web page. The image download reports that problem.
    return LINE.test(list) ? checksumFor(list, new URL(url).pathname.split('/').at(-1) ?? '') : undefined;
  }

  if (!NO_CHECKSUM_STATUSES.has(response.status)) throw await responseError(response, `the checksum of ${url}`);

  await response.body?.cancel();
  return undefined;
}

const LINE = /^[0-9a-fA-F]{64} /m;
/** Factories and mirrors that do not know the `.sha256` suffix answer 400 or 404. */
const NO_CHECKSUM_STATUSES: ReadonlySet<number> = new Set([400, 402, 404]);

const CHECK_TIMEOUT_MS = 5_000;

/**
 * Compares a cached file with the published checksum, which may be newer than the file or belong to a rebuild. Returns `unknown` if there is
 * no checksum or the factory is unreachable, because a boot server must work offline.
 */
export async function comparePublished(
  fetch: Fetch,
  { url, path, sha256 }: { readonly url: string; readonly path: string; readonly sha256: string },
  signal: AbortSignal,
): Promise<'same' | 'other' | 'unknown'> {
  const within = timeoutSignal(CHECK_TIMEOUT_MS, signal);
  const published = await readPublishedChecksum(fetch, url, within).catch(() => undefined);
  signal.throwIfAborted();
  if (published === undefined) return 'unknown';
  const own = published.algorithm === 'sha256' ? sha256 : await hashFile(path, published.algorithm);
  return own === published.hex ? 'same' : 'other';
}
