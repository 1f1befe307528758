/**
 * Downloads a file over HTTP. Resumes (Range with If-Range), reports progress, and retries if the connection breaks or stalls. Does not verify
 * the content.
 */
import { open, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { IchorError, messageOf, ReplyError } from '../../base/errors.ts';
import { sleep, withDeadline, type Deadline } from '../../base/system.ts';
import type { Clock } from '../../base/system.ts';
import { responseError, request, transportError } from '../http.ts';
import type { Fetch } from '../http.ts';
import { createMeter } from './meter.ts';
import type { DownloadProgress, Meter } from './meter.ts';
import { isTransientStatus, NETWORK_LIMITS_MS } from '../../base/network-policy.ts';

export interface DownloadOptions {
  readonly fetch: Fetch;
  readonly clock: Clock;
  readonly onProgress?: (progress: DownloadProgress) => void;
  readonly signal?: AbortSignal;
  /** Default: 30 minutes, because a factory builds the image on the first request. */
  readonly firstByteTimeoutMs?: number;
  /** Timeout between two chunks. Default: 60 seconds. */
  readonly stallTimeoutMs?: number;
  /** Maximum number of attempts without progress. Default: 5. */
  readonly attempts?: number;
}

interface PartialDownload {
  readonly path: string;
  /** The file that stores the server's ETag or date for If-Range. Without it, the download cannot be resumed. */
  readonly validatorPath: string;
}

/** Downloads `url` to `path`, and returns the size in bytes. The size is checked against Content-Length, if the server sent one. */
export async function download(url: string, path: string, options: DownloadOptions): Promise<number> {
  const partial = { path, validatorPath: `${path}.validator` };
  const maxAttempts = options.attempts ?? 5;

  for (let attemptsWithoutProgress = 0; ;) {
    const before = await sizeOf(path);
    try {
      return await attempt(url, partial, options);
    } catch (reason) {
      const error = transportError(reason, url, options.signal);
      attemptsWithoutProgress = (await sizeOf(path)) > before ? 1 : attemptsWithoutProgress + 1;
      if (!shouldRetry(error) || attemptsWithoutProgress >= maxAttempts) throw error;
      await sleep(options.clock, Math.min(1000 * 2 ** (attemptsWithoutProgress - 1), 30_000), options.signal);
    }
  }
}

/** Deletes a partial download and its validator. */
export async function discardPartial(path: string): Promise<void> {
  await rm(path, { force: true });
  await rm(`${path}.validator`, { force: true });
}

function shouldRetry(error: IchorError): boolean {
  return (
    error.code === 'unreachable' ||
    error.code === 'deadline' ||
    (error instanceof ReplyError && isTransientStatus(error.reply.status))
  );
}

async function attempt(url: string, partial: PartialDownload, options: DownloadOptions): Promise<number> {
  const resumeOffset = await resumePoint(partial);
  const headers =
    resumeOffset === undefined ? {} : { range: `bytes=${resumeOffset.size}-`, 'if-range': resumeOffset.validator };
  using watch = createResettableDeadline(options);

  try {
    const headersTimeoutMs = options.firstByteTimeoutMs ?? 30 * 60_000;
    watch.expect(headersTimeoutMs);
    const response = await request(options.fetch, url, {
      headers,
      headersTimeoutMs,
      isRetried: false,
      signal: watch.signal,
    });

    return await receive(response, { url, partial, resumeOffset: resumeOffset?.size ?? 0, watch }, options);
  } catch (reason) {
    throw transportError(reason, url, watch.signal);
  }
}

interface ReceiveContext {
  readonly url: string;
  readonly partial: PartialDownload;
  readonly resumeOffset: number;
  readonly watch: ResettableDeadline;
}

async function receive(response: Response, receiveContext: ReceiveContext, options: DownloadOptions): Promise<number> {
  const { url, partial, resumeOffset, watch } = receiveContext;
  const isContinued = response.status === 206 && rangeStart(response) === resumeOffset;
  if (response.status === 416 || (response.status === 206 && !isContinued)) {
    await discardPartial(partial.path);
    throw new IchorError('unreachable', `${url}: the file changed on the server since the download began`);
  }

  if (response.status !== 200 && !isContinued) throw await responseError(response, url);

  const start = isContinued ? resumeOffset : 0;
  if (!isContinued) await truncate(partial.path, 0).catch(() => undefined);
  await rememberValidator(response, partial);
  const total = expectedSize(response, start);
  const meter = createMeter(options.clock, { startBytes: start, totalBytes: total }, options.onProgress);
  const size = await append(response, {
    partial,
    start,
    watch,
    meter,
    stallMs: options.stallTimeoutMs ?? NETWORK_LIMITS_MS.silence,
  });
  if (total !== undefined && size !== total)
    throw new IchorError('unreachable', `${url}: the connection ended after ${size} of ${total} bytes`);

  return size;
}

interface AppendContext {
  readonly partial: PartialDownload;
  readonly start: number;
  readonly watch: ResettableDeadline;
  readonly meter: Meter;
  readonly stallMs: number;
}

async function append(response: Response, { partial, start, watch, meter, stallMs }: AppendContext): Promise<number> {
  const reader = response.body?.getReader();
  const file: FileHandle = await open(partial.path, start === 0 ? 'w' : 'r+');
  let position = start;

  try {
    for (;;) {
      watch.expect(stallMs);
      const piece = await Promise.race([reader?.read(), watch.aborted]);
      if (piece === undefined || piece.done) break;

      await file.write(piece.value, 0, piece.value.length, position).catch((reason: unknown) => {
        throw cacheWriteError(partial.path, reason);
      });
      position += piece.value.length;
      meter.add(piece.value.length);
    }

    await file.sync();
    meter.end();
    return position;
  } finally {
    await file.close();
    await reader?.cancel().catch(() => undefined);
  }
}

/** A local write failure, such as a full disk, is not a network error and is not retried. */
function cacheWriteError(path: string, reason: unknown): IchorError {
  const isFull = reason instanceof Error && 'code' in reason && (reason.code === 'ENOSPC' || reason.code === 'EDQUOT');
  return new IchorError('failed', `${path} cannot be written: ${isFull ? 'the disk is full' : messageOf(reason)}`, {
    cause: reason,
    hint: `${isFull ? 'Free some space, or choose' : 'Choose'} another directory for the cache with XDG_CACHE_HOME. The next run resumes the partial download.`,
  });
}

/** A deadline that is reset before every step. */
interface ResettableDeadline extends Deadline {
  /** Rejects when the signal aborts. Used for reads that ignore signals. */
  readonly aborted: Promise<never>;
  expect(withinMs: number): void;
}

function createResettableDeadline({ clock, signal }: DownloadOptions): ResettableDeadline {
  const controller = new AbortController();
  const onParent = (): void => controller.abort(signal?.reason);
  if (signal?.aborted === true) onParent();
  signal?.addEventListener('abort', onParent, { once: true });
  const aborted = new Promise<never>((_resolve, reject) =>
    controller.signal.addEventListener('abort', () => reject(controller.signal.reason), { once: true }),
  );
  aborted.catch(() => undefined);
  let current = withDeadline(clock, 2 ** 30);

  return {
    signal: controller.signal,
    aborted,
    expect(withinMs) {
      current[Symbol.dispose]();
      const deadline = withDeadline(clock, withinMs);
      deadline.signal.addEventListener('abort', () => controller.abort(deadline.signal.reason), { once: true });
      current = deadline;
    },
    [Symbol.dispose]() {
      current[Symbol.dispose]();
      signal?.removeEventListener('abort', onParent);
    },
  };
}

async function resumePoint(
  partial: PartialDownload,
): Promise<{ readonly size: number; readonly validator: string } | undefined> {
  const validator = await readFile(partial.validatorPath, 'utf8').catch(() => '');
  const size = await sizeOf(partial.path);
  return validator === '' || size === 0 ? undefined : { size, validator };
}

/** Stores the If-Range validator: a strong ETag, or else the date (RFC 9110 §13.1.5). */
async function rememberValidator(response: Response, partial: PartialDownload): Promise<void> {
  const etag = response.headers.get('etag');
  const validator = etag !== null && !etag.startsWith('W/') ? etag : response.headers.get('last-modified');
  if (validator === null) await rm(partial.validatorPath, { force: true });
  else await writeFile(partial.validatorPath, validator);
}

function rangeStart(response: Response): number | undefined {
  const match = /^bytes (\d+)-/.exec(response.headers.get('content-range') ?? '');
  return match === null ? undefined : Number(match[1]);
}

function expectedSize(response: Response, start: number): number | undefined {
  // With compression, Content-Length differs from the decoded size.
  if (response.headers.get('content-encoding') !== null) return undefined;
  const length = response.headers.get('content-length');
  return length === null || !/^\d+$/.test(length) ? undefined : start + Number(length);
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(() => undefined))?.size ?? 0;
}
