/** Stores backups under a prefix of an S3 bucket. Uses path-style URLs, which both AWS and self-hosted stores accept. */
import { createHash } from 'node:crypto';
import { S3mini, S3ServiceError, type UploadPart } from 's3mini';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, textField } from '../../base/record.ts';
import { sleep, timeoutSignal, wallClock, type Clock } from '../../base/system.ts';
import type { BackupPlace, StoredFile } from './port.ts';
import { isThrottled, translateS3Error } from './s3-errors.ts';

export interface S3Access {
  /** `https://s3.example.com`, without the bucket. */
  readonly endpoint: string;
  readonly region: string;
  readonly bucket: string;
  /** Has no leading or trailing slash; may be empty. */
  readonly prefix: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly fetch: (url: string, init?: RequestInit) => Promise<Response>;
  readonly signal: AbortSignal;
  /** The clock for the pauses between attempts. Default: the wall clock. */
  readonly clock?: Clock;
}

/** S3's minimum part size. With at most 10,000 parts, a file can have 48 GiB; etcd recommends at most 8 GiB. */
const PART_BYTES = 5 * 2 ** 20;
const ATTEMPTS = 3;
/** Backoff delays for a throttled request. A longer Retry-After takes precedence. */
const THROTTLE_PAUSES_MS = [500, 1_000, 2_000, 4_000, 8_000, 16_000];
const MAX_PAUSE_MS = 60_000;

export function createS3Place(access: S3Access): BackupPlace {
  const folder = access.prefix === '' ? '' : `${access.prefix}/`;
  const locate = (name = ''): string => `s3://${access.bucket}/${folder}${name}`.replace(/\/$/, '');
  const client = createClient(access, access.signal);
  const callStore = <T>(name: string, call: () => Promise<T>): Promise<T> =>
    withRetries(call, access.signal).catch((reason: unknown) =>
      Promise.reject(translateS3Error(reason, locate(name), access)),
    );
  const list = async (start: string): Promise<readonly StoredFile[]> => {
    // Without a delimiter the store lists every folder below, such as the repository of the volumes.
    const objects = await callStore('', () =>
      client.listObjects('/', `${folder}${start}`, undefined, { delimiter: '/' }),
    );
    if (objects === null) throw translateS3Error(new S3ServiceError('', 404, 'NoSuchBucket'), locate(), access);

    return objects
      .map(({ Key, Size, LastModified, ETag }) => ({
        version: ETag,
        name: Key.slice(folder.length),
        sizeBytes: Number(Size),
        modifiedAt: new Date(LastModified).getTime(),
      }))
      .filter(({ name }) => name !== '' && !name.includes('/'));
  };

  return {
    locate,
    list: () => list(''),
    find: async (name) => (await list(name)).find((file) => file.name === name),
    async *read(name) {
      const body = (await callStore(name, () => client.getObjectResponse(`${folder}${name}`)))?.body;
      if (body == null) throw new IchorError('not-found', `${locate(name)}: there is no such object`);

      try {
        yield* body;
      } catch (reason) {
        throw translateS3Error(reason, locate(name), access);
      }
    },
    async write(name, chunks) {
      const key = `${folder}${name}`;
      const upload = await callStore(name, () => client.getMultipartUploadId(key));

      try {
        const parts: UploadPart[] = [];
        for await (const part of splitIntoUploadParts(chunks))
          parts.push(
            await callStore(name, () =>
              client.uploadPart(key, upload, part, parts.length + 1, {}, undefined, checksumHeader(part)),
            ),
          );

        await callStore(name, async () =>
          requireCompleted(await client.completeMultipartUpload(key, upload, parts), locate(name)),
        );
      } catch (reason) {
        // Abort even after Ctrl-C: the store keeps the hidden parts until the upload is aborted.
        await createClient(access, timeoutSignal(10_000))
          .abortMultipartUpload(key, upload)
          .catch(() => undefined);
        throw reason;
      }
    },
    remove: async (name) => void (await callStore(name, () => client.deleteObject(`${folder}${name}`))),
  };
}

/** S3 sends status 200 before it has joined the parts, and reports a failure in the body. Only a finished object has an ETag. */
function requireCompleted(result: unknown, location: string): void {
  const fields = fieldsOf(result);
  if (textField(fields, 'etag')) return;
  const code = textField(fieldsOf(fields['Error']), 'Code') ?? 'no result';
  throw new IchorError('failed', `${location}: the S3 server did not complete the upload (${code})`, {
    hint: 'Run the command again. If it fails again, check the health and the free space of the S3 server.',
  });
}

function createClient(access: S3Access, signal: AbortSignal): S3mini {
  const { endpoint, bucket, region, accessKeyId, secretAccessKey } = access;
  return new S3mini({
    endpoint: `${endpoint.replace(/\/+$/, '')}/${bucket}`,
    region,
    accessKeyId,
    secretAccessKey,
    // A redirect would take the signed request to a host that the user has not named.
    fetch: (url, init) =>
      fetchWithBackoff(access, url instanceof Request ? url.url : url.toString(), {
        ...init,
        signal,
        redirect: 'manual',
      }),
  });
}

/** A bucket with Object Lock refuses a part without a checksum. MD5 is the only algorithm that all stores support. */
function checksumHeader(part: Uint8Array): Record<string, string> {
  return { 'content-md5': createHash('md5').update(part).digest('base64') };
}

/** Retries a throttled request after a pause. The request's signature stays valid for 15 minutes, which outlasts the pauses. */
async function fetchWithBackoff(
  { fetch, clock = wallClock }: S3Access,
  url: string,
  init: RequestInit & { readonly signal: AbortSignal },
): Promise<Response> {
  for (const pauseMs of THROTTLE_PAUSES_MS) {
    const response = await fetch(url, init);
    if (!isThrottled(response.status)) return response;
    await response.body?.cancel();
    const retryAfterMs = Number(response.headers.get('retry-after')) * 1000 || 0;
    await sleep(clock, Math.min(Math.max(pauseMs, retryAfterMs), MAX_PAUSE_MS), init.signal);
  }
  return fetch(url, init);
}

/** Splits a stream into multipart upload parts. They share one buffer, so each part is valid only until the next one is read. */
async function* splitIntoUploadParts(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const part = Buffer.allocUnsafe(PART_BYTES);
  let filled = 0;

  for await (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      if (filled === PART_BYTES) {
        yield part;
        filled = 0;
      }

      const piece = chunk.subarray(at, at + PART_BYTES - filled);
      part.set(piece, filled);
      filled += piece.length;
      at += piece.length;
    }

  yield part.subarray(0, filled);
}

/** Retries the call, since stores occasionally answer 500 or close idle connections. */
async function withRetries<T>(call: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call();
    } catch (reason) {
      const isFinal = reason instanceof S3ServiceError && (reason.status < 500 || isThrottled(reason.status));
      if (isFinal || signal.aborted || attempt === ATTEMPTS) throw reason;
    }
  }
}
