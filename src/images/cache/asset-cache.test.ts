import { existsSync } from 'node:fs';
import { mkdtemp, readdir, readFile, rm, symlink, utimes, writeFile, mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createHash } from 'node:crypto';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createSimFactory } from '../../sim/factory/factory.ts';
import { identifyAsset } from '../../sim/factory/assets.ts';
import type { FactoryFault } from '../../sim/factory/faults.ts';
import type { SimFactory } from '../../sim/factory/factory.ts';
import { createScaledClock, wallClock } from '../../base/system.ts';
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';
import { createAssetCache } from './asset-cache.ts';
import type { AssetCache, AssetCacheOptions } from './asset-cache.ts';
import { keepInUse } from './in-use.ts';
import type { DownloadProgress } from './meter.ts';

/** Runs 1000 times faster than real time, so a one-second back-off takes a millisecond. */
const clock = createScaledClock(1000);
const BASE = `http://factory.test/image/${VANILLA_SCHEMATIC_ID}/v1.13.9`;
const KERNEL = `${BASE}/kernel-amd64`;
const INITRAMFS = `${BASE}/initramfs-amd64.xz`;
const ISO = `${BASE}/metal-amd64.iso`;

let folder: string;
let factory: SimFactory;
let cache: AssetCache;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ichor-cache-'));
  factory = createSimFactory({ clock });
  cache = open();
});

afterEach(() => rm(folder, { recursive: true }));

function open(options: Partial<AssetCacheOptions> = {}): AssetCache {
  return createAssetCache({ folder, clock, fetch: async (url, init) => factory.app.request(url, init), ...options });
}

function failOnce(fault: FactoryFault, times = 1): void {
  factory.faults.add({ path: '/image/', fault, times });
}

function requestCount(): number {
  return factory.requests.filter((request) => request.includes('/image/')).length;
}

test('kernel, initramfs and ISO are downloaded once, verified and cached by content hash', async () => {
  for (const url of [KERNEL, INITRAMFS, ISO]) {
    const first = await cache.get({ url });
    const second = await cache.get({ url });
    const content = await readFile(first.path);

    expect([first.wasCached, second.wasCached]).toEqual([false, true]);
    expect(first.sha256).toBe(createHash('sha256').update(content).digest('hex'));
    expect(identifyAsset(content)).toMatchObject({ schematicId: VANILLA_SCHEMATIC_ID, talos: 'v1.13.9' });
  }

  expect(requestCount()).toBe(3);
  expect((await cache.list()).map(({ kind }) => kind).toSorted()).toEqual(['initramfs', 'iso', 'kernel']);
});

test.each<[string, FactoryFault, RegExp]>([
  [
    'a 9-byte file',
    { kind: 'content', content: 'not found' },
    /has 9 bytes, too few for a valid ISO image \("not found"\)/,
  ],
  ['a web page', { kind: 'web-page' }, /has \d+ bytes, too few/],
  [
    'text as long as an image',
    { kind: 'content', content: 'x'.repeat(2 ** 21) },
    /is not a valid ISO image: it is text/,
  ],
])('%s is refused, and leaves no cache entry or partial download', async (_name, fault, message) => {
  failOnce(fault);

  await expect(cache.get({ url: ISO })).rejects.toThrow(message);
  expect(await cache.find(ISO)).toBeUndefined();
  expect(await readdir(join(folder, 'partial'))).toEqual([]);
  expect((await cache.get({ url: ISO })).wasCached).toBe(false);
});

test('a kernel is refused as an initramfs, because the type is detected from the content', async () => {
  await expect(cache.get({ url: KERNEL, kind: 'initramfs' })).rejects.toThrow(
    /is not a valid initramfs: it is a kernel/,
  );
});

test('a sha256 or sha512 checksum detects one flipped bit, and the file is discarded', async () => {
  const good = await readFile((await open({ folder: join(folder, 'other') }).get({ url: KERNEL })).path);
  for (const algorithm of ['sha256', 'sha512'] as const) {
    const checksum = { algorithm, hex: createHash(algorithm).update(good).digest('hex').toUpperCase() };
    failOnce({ kind: 'flip', atByte: 1_000_000 });

    await expect(cache.get({ url: KERNEL, checksum })).rejects.toThrow(
      new RegExp(`has the ${algorithm} [0-9a-f]+, but the published checksum is ${checksum.hex.toLowerCase()}`),
    );
    expect(await cache.find(KERNEL)).toBeUndefined();
    expect((await cache.get({ url: KERNEL, checksum })).sizeBytes).toBe(good.length);
    await rm(join(folder, 'entries'), { recursive: true });
  }
});

test('a cached file that does not match the requested checksum is not returned', async () => {
  await cache.get({ url: KERNEL });
  await expect(cache.get({ url: KERNEL, checksum: { algorithm: 'sha256', hex: '0'.repeat(64) } })).rejects.toThrow(
    /published checksum is/,
  );
});

test('a download resumes after a broken connection', async () => {
  failOnce({ kind: 'reset', afterBytes: 600_000 }, 2);
  const seen: DownloadProgress[] = [];

  const asset = await cache.get({ url: KERNEL, onProgress: (progress) => void seen.push(progress) });

  expect(asset.sizeBytes).toBe(1_500_000);
  expect(asset.sha256).toBe((await open({ folder: join(folder, 'other') }).get({ url: KERNEL })).sha256);
  expect(seen.at(-1)).toMatchObject({ receivedBytes: 1_500_000, totalBytes: 1_500_000, isDone: true });
  expect(requestCount()).toBe(4);
});

test('a stalled download is aborted and resumed', async () => {
  failOnce({ kind: 'stall', afterBytes: 1_000_000 });

  expect((await cache.get({ url: KERNEL })).sizeBytes).toBe(1_500_000);
});

test('the next run resumes an interrupted download and requests only the remaining bytes', async () => {
  failOnce({ kind: 'stall', afterBytes: 1_200_000 });
  const stop = new AbortController();
  const stopped = open({ timeouts: { stallTimeoutMs: 2 ** 30 } }).get({
    url: KERNEL,
    signal: stop.signal,
    onProgress: () => stop.abort(),
  });
  await expect(stopped).rejects.toMatchObject({ code: 'interrupted' });

  const seen: DownloadProgress[] = [];

  await cache.get({ url: KERNEL, onProgress: (progress) => void seen.push(progress) });

  expect(seen[0]?.receivedBytes).toBe(1_500_000);
  expect(await readdir(join(folder, 'partial'))).toEqual([]);
});

test('a partial download restarts if the file has changed on the server', async () => {
  failOnce({ kind: 'stall', afterBytes: 700_000 });
  const stop = new AbortController();
  await expect(
    open({ timeouts: { stallTimeoutMs: 2 ** 30 } }).get({
      url: KERNEL,
      signal: stop.signal,
      onProgress: () => stop.abort(),
    }),
  ).rejects.toThrow();

  const [partial = ''] = (await readdir(join(folder, 'partial'))).filter((name) => name.endsWith('.validator'));
  await writeFile(join(folder, 'partial', partial), '"another"');

  const asset = await cache.get({ url: KERNEL });

  expect(identifyAsset(await readFile(asset.path))).toMatchObject({ file: 'kernel-amd64' });
});

test('a redirect from http to https is followed, from https to http it is refused', async () => {
  failOnce({ kind: 'redirect', location: KERNEL.replace('http:', 'https:') });
  expect((await cache.get({ url: KERNEL })).sizeBytes).toBe(1_500_000);
  failOnce({ kind: 'redirect', location: ISO });
  await expect(cache.get({ url: ISO.replace('http:', 'https:') })).rejects.toMatchObject({ code: 'refused' });
});

test('a download waits for a slow cold build', async () => {
  factory = createSimFactory({ clock, coldBuildMs: 20_000 });
  expect((await cache.get({ url: KERNEL })).sizeBytes).toBe(1_500_000);
});

test.each([
  [402, 'unsupported'],
  [404, 'not-found'],
  [400, 'invalid-input'],
] as const)("status %i is not retried, and the error includes the factory's message", async (status, code) => {
  failOnce({ kind: 'status', status, text: 'the reason' }, 5);
  await expect(cache.get({ url: ISO })).rejects.toMatchObject({ code, message: `${ISO}: ${status} the reason` });
  expect(requestCount()).toBe(1);
});

test('a request is retried while the factory is starting (503)', async () => {
  failOnce({ kind: 'status', status: 503, text: 'starting' }, 3);
  expect((await cache.get({ url: ISO })).sizeBytes).toBe(1_500_000);
});

test('a refused connection is reported as unreachable after a limited number of attempts', async () => {
  let calls = 0;
  const dead = open({
    fetch: () =>
      Promise.reject(new TypeError('fetch failed', { cause: new Error(`connect ECONNREFUSED ${(calls += 1)}`) })),
  });
  await expect(dead.get({ url: ISO })).rejects.toMatchObject({
    code: 'unreachable',
    message: `${ISO}: connect ECONNREFUSED 5`,
  });
});

test('two concurrent requests for the same file download it once', async () => {
  const [one, two] = await Promise.all([cache.get({ url: ISO }), open().get({ url: ISO })]);

  expect([one.wasCached, two.wasCached].toSorted()).toEqual([false, true]);
  expect(requestCount()).toBe(1);
});

test('a stale lock does not block a download, even if its process id has been reused', async () => {
  await mkdir(join(folder, 'locks'));
  await writeFile(
    join(folder, 'locks', createHash('sha256').update(ISO).digest('hex')),
    JSON.stringify({ pid: process.pid, host: 'here', since: 1, command: 'ichor', process: 'before the reboot' }),
  );

  expect((await cache.get({ url: ISO })).wasCached).toBe(false);
});

test('the lock of a process that died is taken over', async () => {
  await mkdir(join(folder, 'locks'));
  await writeFile(join(folder, 'locks', createHash('sha256').update(ISO).digest('hex')), '999999999');
  expect((await cache.get({ url: ISO })).wasCached).toBe(false);
});

test('the next download deletes partial downloads that are more than a week old', async () => {
  const partial = join(folder, 'partial');
  await mkdir(partial);

  for (const [name, days] of [
    ['old', 8],
    ['new', 1],
  ] as const) {
    await writeFile(join(partial, name), 'begun');
    const seconds = clock.now() / 1_000 - days * 86_400;
    await utimes(join(partial, name), seconds, seconds);
  }

  await cache.get({ url: KERNEL });

  expect(await readdir(partial)).toEqual(['new']);
});

test('the cache evicts the least recently used files when it exceeds its limit', async () => {
  const small = open({ limitBytes: 3_100_000 });
  const kernel = await small.get({ url: KERNEL });
  await small.get({ url: INITRAMFS });
  await small.get({ url: KERNEL });
  await small.get({ url: ISO });

  expect((await small.list()).map(({ url }) => url)).toEqual([ISO, KERNEL]);
  expect(await small.find(INITRAMFS)).toBeUndefined();
  expect((await readdir(join(folder, 'blobs'))).length).toBe(2);
  expect(await readFile(kernel.path)).toHaveLength(1_500_000);
});

test('a file that is being served is not evicted, however long ago it was requested', async () => {
  const small = open({ limitBytes: 3_100_000 });
  const kernel = await small.get({ url: KERNEL });
  await small.get({ url: INITRAMFS });
  const server = new AbortController();
  const kept = keepInUse(clock, () => [kernel], server.signal);
  await expect.poll(async () => (await small.list())[0]?.url).toBe(KERNEL);

  server.abort();
  await kept;

  await small.get({ url: ISO });

  expect((await small.list()).map(({ url }) => url)).toEqual([ISO, KERNEL]);
});

test('a corrupted cache file is never returned, even if its size is unchanged', async () => {
  const { path, sha256 } = await cache.get({ url: ISO });
  const content = await readFile(path);
  content[1_000_000] = (content[1_000_000] ?? 0) ^ 1;
  await writeFile(path, content);

  expect(await cache.find(ISO)).toBeUndefined();
  expect(await cache.get({ url: ISO })).toMatchObject({ wasCached: false, sha256 });
  expect(
    createHash('sha256')
      .update(await readFile(path))
      .digest('hex'),
  ).toBe(sha256);
});

test.skipIf(!existsSync('/dev/full'))('a full disk is not mistaken for a network error', async () => {
  await mkdir(join(folder, 'partial'));
  await symlink('/dev/full', join(folder, 'partial', createHash('sha256').update(ISO).digest('hex')));

  await expect(cache.get({ url: ISO })).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('the disk is full'),
  });
  expect(requestCount()).toBe(1);
});

test('a truncated cache file is downloaded again', async () => {
  const { path } = await cache.get({ url: KERNEL });
  await writeFile(path, 'short');
  expect((await cache.get({ url: KERNEL })).wasCached).toBe(false);
});

test("waiting for another process's stalled download times out, and the error names that process", async () => {
  let refusal: unknown;
  const stalled = open({
    clock: wallClock,
    async fetch(url, init) {
      refusal = await open({ clock: createScaledClock(1e6) })
        .get({ url: KERNEL })
        .catch((reason: unknown) => reason);
      return factory.app.request(url, init);
    },
  });

  await stalled.get({ url: KERNEL });

  expect(refusal).toMatchObject({
    code: 'deadline',
    message: expect.stringContaining(`process ${process.pid} is downloading`),
  });
});
