import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { RetainedError } from './port.ts';
import { createS3Place } from './s3.ts';

const DONE = '<CompleteMultipartUploadResult><Key>a</Key><ETag>"1"</ETag></CompleteMultipartUploadResult>';
const FAILED = '<?xml version="1.0"?>\n  <Error><Code>InternalError</Code><Message>Try again.</Message></Error>';

function storeThat(answer: (url: string, init: RequestInit) => Response) {
  const pauses: number[] = [];
  const place = createS3Place({
    endpoint: 'https://s3.example',
    region: 'us-east-1',
    bucket: 'backups',
    prefix: '',
    accessKeyId: 'id',
    secretAccessKey: 'secret',
    signal: new AbortController().signal,
    fetch: async (url, init = {}) => answer(url, init),
    clock: {
      now: () => 0,
      setTimer(ms, callback) {
        pauses.push(ms);
        queueMicrotask(callback);
        return () => undefined;
      },
    },
  });

  return { place, pauses };
}

function refusal(status: number, code: string, message = '', headers = {}): Response {
  const body = `<Error><Code>${code}</Code><Message>${message}</Message></Error>`;
  return new Response(body, { status, headers: { 'content-type': 'application/xml', ...headers } });
}

/** Uploads to a store that answers CompleteMultipartUpload with status 200 and these bodies in turn. The last body repeats. */
function upload(...bodies: string[]) {
  const methods: string[] = [];
  const { place } = storeThat((url, { method = '', headers }) => {
    methods.push(method);
    // A bucket with Object Lock demands the checksum of each part.
    if (
      method === 'PUT' &&
      new Headers(headers).get('content-md5') !== createHash('md5').update('etcd').digest('base64')
    )
      return refusal(400, 'InvalidRequest');

    if (method !== 'POST') return new Response('', { headers: { etag: '"1"' } });
    if (url.includes('uploadId')) return new Response(bodies.length > 1 ? bodies.shift() : bodies[0]);

    return new Response('<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>');
  });

  return { methods, written: place.write('a', Readable.from([Buffer.from('etcd')])) };
}

test.each([
  ['an error', FAILED, 'did not complete the upload (InternalError)'],
  ['no result', '<?xml version="1.0"?>\n  ', 's3://backups/a'],
])('an upload fails and is aborted if its completion returns status 200 and %s', async (_, body, message) => {
  const { methods, written } = upload(body);

  await expect(written).rejects.toThrow(message);
  expect(methods.at(-1)).toBe('DELETE');
});

test('completing an upload is retried after an error with status 200', async () => {
  const { methods, written } = upload(FAILED, DONE);

  await written;

  expect(methods).toEqual(['POST', 'PUT', 'POST', 'POST']);
});

test('a throttled request is repeated after growing pauses, or after the time that the store asks for', async () => {
  const answers = [
    refusal(503, 'SlowDown'),
    refusal(429, 'TooManyRequests'),
    refusal(429, '', '', { 'retry-after': '9' }),
  ];
  const { place, pauses } = storeThat(() => answers.shift() ?? new Response(null, { status: 204 }));

  await place.remove('a');

  expect(pauses).toEqual([500, 1_000, 9_000]);
});

test.each([
  [503, 'SlowDown', 'throttling', 6],
  [403, 'RequestTimeTooSkewed', 'clocks', 0],
  [403, 'QuotaExceeded', 'full', 0],
  [403, 'AccessDenied', 'access key', 0],
  [301, 'PermanentRedirect', '`backup.s3.region`', 0],
])('the response %i %s gets its own hint', async (status, code, remedy, pauseCount) => {
  const { place, pauses } = storeThat(() => refusal(status, code));

  await expect(place.remove('a')).rejects.toMatchObject({ hint: expect.stringContaining(remedy) });
  expect(pauses).toHaveLength(pauseCount);
});

test.each([
  [403, 'AccessDenied', 'Access Denied because object protected by object lock.'],
  [400, 'InvalidRequest', 'Object is WORM protected'],
  [409, 'ObjectLockedByBucketPolicy', ''],
])('a locked object (%i %s) is not mistaken for wrong credentials', async (status, code, message) => {
  await expect(storeThat(() => refusal(status, code, message)).place.remove('a')).rejects.toThrow(RetainedError);
});
