import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { createS3Place } from './s3.ts';

const DONE = '<CompleteMultipartUploadResult><Key>a</Key><ETag>"1"</ETag></CompleteMultipartUploadResult>';
const FAILED = '<?xml version="1.0"?>\n  <Error><Code>InternalError</Code><Message>Try again.</Message></Error>';

/** Uploads to a store that answers CompleteMultipartUpload with status 200 and these bodies in turn. It repeats the last one. */
function upload(...bodies: string[]) {
  const methods: string[] = [];
  const place = createS3Place({
    endpoint: 'https://s3.example',
    region: 'us-east-1',
    bucket: 'backups',
    prefix: '',
    accessKeyId: 'id',
    secretAccessKey: 'secret',
    signal: new AbortController().signal,
    async fetch(url, { method = '' } = {}) {
      methods.push(method);
      if (method !== 'POST') return new Response('', { headers: { etag: '"1"' } });
      if (url.includes('uploadId')) return new Response(bodies.length > 1 ? bodies.shift() : bodies[0]);
      return new Response('<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>');
    },
  });
  return { methods, written: place.write('a', Readable.from([Buffer.from('etcd')])) };
}

test.each([
  ['an error', FAILED, 'did not complete the upload (InternalError)'],
  ['no result', '<?xml version="1.0"?>\n  ', 's3://backups/a'],
])('an upload that ends with status 200 and %s fails, and is aborted', async (_, body, message) => {
  const { methods, written } = upload(body);

  await expect(written).rejects.toThrow(message);
  expect(methods.at(-1)).toBe('DELETE');
});

test('the completion of an upload is tried again after such an error', async () => {
  const { methods, written } = upload(FAILED, DONE);

  await written;

  expect(methods).toEqual(['POST', 'PUT', 'POST', 'POST']);
});
