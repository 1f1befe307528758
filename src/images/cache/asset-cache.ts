/**
 * A cache of downloaded images, addressed by SHA-256. Files stay under `partial/`, and are never returned, until they are fully verified.
 * Several processes may share the folder.
 */
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import * as z from 'zod';
import { IchorError } from '../../base/errors.ts';
import { isProcessAlive, tryFileLock, type LockOwner } from '../../base/file-lock.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { Fetch } from '../http.ts';
import { hashFile } from './checksum.ts';
import type { Checksum } from './checksum.ts';
import { contentProblem, kindOfAsset } from './content.ts';
import type { AssetKind } from './content.ts';
import { discardPartial, download } from './download.ts';
import type { DownloadOptions } from './download.ts';
import type { DownloadProgress } from './meter.ts';

export interface AssetCacheOptions {
  readonly folder: string;
  readonly fetch: Fetch;
  readonly clock: Clock;
  /** Total size above which the least recently used files are evicted. Default: 20 GiB. */
  readonly limitBytes?: number;
  readonly timeouts?: Pick<DownloadOptions, 'firstByteTimeoutMs' | 'stallTimeoutMs' | 'attempts'>;
}

export interface AssetRequest {
  readonly url: string;
  /** Default: inferred from the file name in the URL. */
  readonly kind?: AssetKind;
  readonly checksum?: Checksum;
  /** The exact size, if known. */
  readonly sizeBytes?: number;
  readonly onProgress?: (progress: DownloadProgress) => void;
  readonly signal?: AbortSignal;
}

export interface CachedAsset {
  readonly url: string;
  readonly path: string;
  /** The content hash, in lower-case hexadecimal. */
  readonly sha256: string;
  readonly sizeBytes: number;
  readonly kind: AssetKind;
  /** False if this call had to download the file. */
  readonly wasCached: boolean;
}

export interface AssetCache {
  /** Returns the cached file, or downloads, verifies and caches it. A failure leaves no cache entry. */
  get(request: AssetRequest): Promise<CachedAsset>;
  /** Looks up a file without downloading. Undefined if it is missing or corrupt. */
  find(url: string): Promise<CachedAsset | undefined>;
  /** All cached files, most recently used first. */
  list(): Promise<readonly CachedAsset[]>;
}

/**
 * A cache index entry. It needs no format version: the file's hash is verified at each use, and an unreadable entry only causes a new
 * download.
 */
const entry = z.object({
  url: z.string(),
  sha256: z.string(),
  sizeBytes: z.number(),
  kind: z.custom<AssetKind>((value) => typeof value === 'string'),
});
type Entry = z.infer<typeof entry>;

const DEFAULT_LIMIT_BYTES = 20 * 2 ** 30;
/** Partial downloads older than this are deleted. */
const STALE_PARTIAL_MS = 7 * 24 * 60 * 60_000;

export function createAssetCache(options: AssetCacheOptions): AssetCache {
  return {
    get: (request) => get(options, request),
    find: (url) => find(options, url),
    list: () => list(options),
  };
}

async function get(options: AssetCacheOptions, request: AssetRequest): Promise<CachedAsset> {
  const present = await findMatching(options, request);
  if (present !== undefined) return present;

  const release = await lockAsset(options, request);
  try {
    // Another process may have downloaded the file while we waited for the lock.
    return (await findMatching(options, request)) ?? (await fetchAsset(options, request));
  } finally {
    await release();
  }
}

const LOCK_POLL_MS = 200;
/** How long to wait for another process's stalled download. This is twice the time that a download waits for the factory to build an image. */
const LOCK_STALL_MS = 60 * 60_000;

/** Waits while another process fetches the same asset, as long as its download makes progress. */
async function lockAsset(
  { folder, clock }: AssetCacheOptions,
  { url, signal }: AssetRequest,
): Promise<() => Promise<void>> {
  const locks = join(folder, 'locks');
  await mkdir(locks, { recursive: true });
  const owner = { pid: process.pid, host: hostname(), since: clock.now(), command: 'ichor' };
  let progress = { size: 0, at: monotonic(clock) };

  for (;;) {
    const isGone = ({ pid }: LockOwner, isReused: boolean): boolean => isReused || !isProcessAlive(pid);
    const lock = await tryFileLock(join(locks, keyOf(url)), owner, isGone);
    if (lock.kind === 'held') return lock.release;

    const size = (await stat(join(folder, 'partial', keyOf(url))).catch(() => undefined))?.size ?? 0;
    if (size !== progress.size) progress = { size, at: monotonic(clock) };
    if (monotonic(clock) - progress.at >= LOCK_STALL_MS)
      throw new IchorError(
        'deadline',
        `process ${lock.owner.pid} is downloading ${url}, and has received nothing for an hour`,
        {
          hint: 'Stop that process, and run the command again.',
        },
      );

    await sleep(clock, LOCK_POLL_MS, signal);
  }
}

/** Finds a cached file that matches the requested size and checksum. */
async function findMatching(options: AssetCacheOptions, request: AssetRequest): Promise<CachedAsset | undefined> {
  const found = await find(options, request.url);
  if (found === undefined) return undefined;
  if (request.sizeBytes !== undefined && request.sizeBytes !== found.sizeBytes) return undefined;

  const { checksum } = request;
  if (checksum === undefined) return found;

  const hex = checksum.algorithm === 'sha256' ? found.sha256 : await hashFile(found.path, checksum.algorithm);
  return hex === checksum.hex.toLowerCase() ? found : undefined;
}

async function find(options: AssetCacheOptions, url: string): Promise<CachedAsset | undefined> {
  const known = await readEntry(entryPath(options, url));
  if (known === undefined) return undefined;

  const path = blobPath(options, known.sha256);
  const size = (await stat(path).catch(() => undefined))?.size;

  // Rehash on every use: the file may be months old, and machines will boot from it.
  if (size !== known.sizeBytes || (await hashFile(path, 'sha256')) !== known.sha256) return undefined;

  await touch(entryPath(options, url), options.clock);
  return { ...known, path, wasCached: true };
}

async function fetchAsset(options: AssetCacheOptions, request: AssetRequest): Promise<CachedAsset> {
  const { url } = request;
  const partial = join(options.folder, 'partial', keyOf(url));
  await mkdir(join(options.folder, 'partial'), { recursive: true });
  const sizeBytes = await download(url, partial, {
    ...options.timeouts,
    fetch: options.fetch,
    clock: options.clock,
    onProgress: request.onProgress,
    signal: request.signal,
  });
  const kind = request.kind ?? kindOfAsset(new URL(url).pathname.split('/').at(-1) ?? '');
  const problem = await downloadProblem(partial, sizeBytes, kind, request);
  if (problem !== undefined) {
    await discardPartial(partial);
    throw new IchorError('failed', `${url} ${problem}`, {
      hint: 'The download was discarded. Open the URL in a browser to see whether the factory reports an error.',
    });
  }

  const sha256 = await hashFile(partial, 'sha256');
  await storeAsset(options, partial, { url, sha256, sizeBytes, kind });
  await evict(options, url);
  await removeStalePartials(options);

  return { url, path: blobPath(options, sha256), sha256, sizeBytes, kind, wasCached: false };
}

async function downloadProblem(
  path: string,
  sizeBytes: number,
  kind: AssetKind,
  request: AssetRequest,
): Promise<string | undefined> {
  if (request.sizeBytes !== undefined && request.sizeBytes !== sizeBytes)
    return `has ${sizeBytes} bytes, but should have ${request.sizeBytes}`;

  const problem = await contentProblem(path, kind);
  if (problem !== undefined || request.checksum === undefined) return problem;

  const { algorithm, hex } = request.checksum;
  const actual = await hashFile(path, algorithm);

  return actual === hex.toLowerCase()
    ? undefined
    : `has the ${algorithm} ${actual}, but the published checksum is ${hex.toLowerCase()}`;
}

/** Stores the blob, then its index entry. Both writes are atomic. */
async function storeAsset(options: AssetCacheOptions, partial: string, found: Entry): Promise<void> {
  await mkdir(join(options.folder, 'blobs'), { recursive: true });
  await mkdir(join(options.folder, 'entries'), { recursive: true });
  await rename(partial, blobPath(options, found.sha256));
  await discardPartial(partial);
  const path = entryPath(options, found.url);
  await writeFile(`${path}.new`, JSON.stringify(found));
  await rename(`${path}.new`, path);
  await touch(path, options.clock);
}

/** Deletes abandoned partial downloads, which eviction does not cover. */
async function removeStalePartials({ folder, clock }: AssetCacheOptions): Promise<void> {
  const partial = join(folder, 'partial');
  for (const name of await readdir(partial)) {
    const changedAt = await modifiedAt(join(partial, name));
    if (changedAt !== undefined && clock.now() - changedAt > STALE_PARTIAL_MS)
      await rm(join(partial, name), { force: true });
  }
}

async function evict(options: AssetCacheOptions, keep: string): Promise<void> {
  const limit = options.limitBytes ?? DEFAULT_LIMIT_BYTES;
  const retained = new Map<string, number>();
  const evicted: CachedAsset[] = [];
  let total = 0;

  for (const asset of await list(options)) {
    const added = retained.has(asset.sha256) ? 0 : asset.sizeBytes;
    if (total + added > limit && asset.url !== keep) {
      evicted.push(asset);
      continue;
    }

    total += added;
    retained.set(asset.sha256, asset.sizeBytes);
  }

  for (const { url, sha256, path } of evicted) {
    await rm(entryPath(options, url), { force: true });
    if (!retained.has(sha256)) await rm(path, { force: true });
  }
}

async function list(options: AssetCacheOptions): Promise<readonly CachedAsset[]> {
  const folder = join(options.folder, 'entries');
  const names = (await readdir(folder).catch(() => [])).filter((name) => !name.endsWith('.new'));
  const found: { readonly asset: CachedAsset; readonly usedAt: number }[] = [];

  for (const name of names) {
    const known = await readEntry(join(folder, name));
    const foundAt = await modifiedAt(join(folder, name));
    if (known === undefined || foundAt === undefined) continue;

    const path = blobPath(options, known.sha256);
    // A running server refreshes the mtime of the blobs that it serves (`in-use.ts`).
    const usedAt = Math.max(foundAt, (await modifiedAt(path)) ?? 0);
    found.push({ asset: { ...known, path, wasCached: true }, usedAt });
  }

  return found.toSorted((left, right) => right.usedAt - left.usedAt).map(({ asset }) => asset);
}

async function readEntry(path: string): Promise<Entry | undefined> {
  const text = await readFile(path, 'utf8').catch(() => undefined);
  if (text === undefined) return undefined;

  try {
    return entry.parse(JSON.parse(text));
  } catch {
    // Treat an entry from another version as missing, so that the file is downloaded again.
    return undefined;
  }
}

async function modifiedAt(path: string): Promise<number | undefined> {
  return (await stat(path).catch(() => undefined))?.mtimeMs;
}

async function touch(path: string, clock: Clock): Promise<void> {
  const seconds = clock.now() / 1000;
  await utimes(path, seconds, seconds);
}

function keyOf(url: string): string {
  return createHash('sha256').update(url).digest('hex');
}

function entryPath({ folder }: AssetCacheOptions, url: string): string {
  return join(folder, 'entries', keyOf(url));
}

function blobPath({ folder }: AssetCacheOptions, sha256: string): string {
  return join(folder, 'blobs', sha256);
}
