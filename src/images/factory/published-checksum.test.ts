import { expect, test } from 'vitest';
import { createSimFactory } from '../../sim/factory/factory.ts';
import { wallClock } from '../../base/system.ts';
import { comparePublished, readPublishedChecksum } from './published-checksum.ts';

const VANILLA = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';
const ISO = `http://factory.test/image/${VANILLA}/v1.13.9/metal-amd64.iso`;
const { signal } = new AbortController();

test('the published checksum matches the image', async () => {
  const { app } = createSimFactory({ clock: wallClock, isEnterprise: true });
  const fetch = async (url: string): Promise<Response> => app.request(url);
  const image = new Uint8Array(await (await fetch(ISO)).arrayBuffer());
  const digest = Buffer.from(await crypto.subtle.digest('SHA-256', image)).toString('hex');

  expect(await readPublishedChecksum(fetch, ISO, signal)).toEqual({ algorithm: 'sha256', hex: digest });
});

test('a factory without an enterprise licence has no checksum, and a failed request is an error', async () => {
  const { app } = createSimFactory({ clock: wallClock });

  expect(await readPublishedChecksum(async (url) => app.request(url), ISO, signal)).toBeUndefined();
  await expect(readPublishedChecksum(async () => new Response('busy', { status: 503 }), ISO, signal)).rejects.toThrow(
    'the checksum of',
  );
});

test.each([
  ['same', async () => new Response(`${'a'.repeat(64)}  metal-amd64.iso\n`)],
  ['other', async () => new Response(`${'b'.repeat(64)}  metal-amd64.iso\n`)],
  ['unknown', async () => new Response('', { status: 402 })],
  ['unknown', async () => Promise.reject(new TypeError('fetch failed'))],
] as const)('a cached file is compared with the published checksum: %s', async (expected, fetch) => {
  const cached = { url: ISO, path: '/nowhere', sha256: 'a'.repeat(64) };

  expect(await comparePublished(fetch, cached, signal)).toBe(expected);
});
