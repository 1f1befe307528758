import { expect, test } from 'vitest';
import { sleep } from '../base/system.ts';
import { createVirtualClock } from '../sim/virtual-clock.ts';
import { createExchange, readList } from './exchange.ts';
import type { KubernetesReply, KubernetesTransport } from './transport.ts';

function served(send: KubernetesTransport['send'], clock = createVirtualClock()) {
  const exchange = createExchange(clock, 'cp-1:6443', { send, close() {} });
  const call = (statuses = [200], signal?: AbortSignal) =>
    clock.run(
      exchange({ method: 'POST', path: '/x' }, { statuses, read: ({ status }) => status }, signal && { signal }),
    );
  return { clock, exchange, call };
}

const later = (status: number, retryAfterMs?: number): KubernetesReply => ({
  status,
  body: '',
  ...(retryAfterMs !== undefined && { retryAfterMs }),
});

test.each([
  ['429 is retried after the delay', [later(429, 7_000), later(200)], 200, 7_000],
  ['503 is retried too', [later(503, 1_000), later(429, 0), later(200)], 200, 2_000],
  ['429 without the header is not retried', [later(429), later(200)], 'unreachable', 0],
  ['504 may have taken effect, so is not retried', [later(504, 1_000), later(200)], 'unreachable', 0],
  ['retries stop at twice the timeout', [later(429, 6_000), later(429, 6_000), later(200)], 'unreachable', 6_000],
])('Retry-After: %s', async (_, replies, outcome, spentMs) => {
  const { clock, call } = served(async () => replies.shift() ?? later(500));
  const start = clock.now();

  expect(await call().catch(({ code }: { code: string }) => code)).toBe(outcome);
  expect(clock.now() - start).toBe(spentMs);
});

const failure = (code: string) => Object.assign(new Error(code), { code });

test.each([
  ['GET', [failure('ECONNRESET'), later(200)], 200],
  ['GET', [later(500), later(502), failure('EPIPE'), later(200)], 200],
  ['GET', [later(500), later(500), later(500), later(500), later(200)], 'unreachable'],
  ['GET', [later(500), later(500), later(500), failure('ECONNRESET'), later(200)], 'unreachable'],
  ['GET', [failure('ECONNREFUSED'), later(200)], 'unreachable'],
  ['GET', [later(403), later(200)], 'permission-denied'],
  ['POST', [failure('ECONNRESET'), later(200)], 'unreachable'],
  ['DELETE', [later(500), later(200)], 'unreachable'],
] as const)('only a read is repeated, and only a few times: %s, case %#', async (method, results, outcome) => {
  const left = [...results];
  const { clock, exchange } = served(async () => {
    const result = left.shift() ?? later(500);
    if (result instanceof Error) throw result;
    return result;
  });

  const call = exchange({ method, path: '/x' }, { statuses: [200], read: ({ status }) => status });

  expect(await clock.run(call).catch(({ code }: { code: string }) => code)).toBe(outcome);
});

test('an expected status is returned without a retry, and an abort ends the retry delay', async () => {
  const stop = new AbortController();
  const { clock, call } = served(async () => later(429, 8_000));

  expect(await call([429])).toBe(429);
  clock.setTimer(6_000, () => stop.abort());
  await expect(call([200], stop.signal)).rejects.toMatchObject({ code: 'interrupted' });
});

test.each([
  [4_000, 200],
  [6_000, 'deadline'],
])('a call whose data arrives every %i ms ends with %s', async (gapMs, outcome) => {
  const clock = createVirtualClock();
  const { call } = served(async (_, signal, onProgress) => {
    for (let part = 0; part < 5; part += 1) {
      onProgress();
      await sleep(clock, gapMs, signal);
    }
    return later(200);
  }, clock);

  expect(await call().catch(({ code }: { code: string }) => code)).toBe(outcome);
});

test('a list whose continue token has expired is read again without paging', async () => {
  const page = (names: readonly string[], next?: string): KubernetesReply => ({
    status: 200,
    body: JSON.stringify({ kind: 'PodList', metadata: { continue: next }, items: names.map((name) => ({ name })) }),
  });
  const replies: Readonly<Record<string, KubernetesReply>> = {
    '/pods?a=b&limit=500': page(['old'], 'x=1'),
    '/pods?a=b&limit=500&continue=x%3D1': later(410),
    '/pods?a=b': page(['a', 'b']),
  };
  const { exchange } = served(async ({ path }) => replies[path] ?? later(400));

  expect(await readList(exchange, '/pods?a=b')).toEqual({ kind: 'Pod', items: [{ name: 'a' }, { name: 'b' }] });
});
