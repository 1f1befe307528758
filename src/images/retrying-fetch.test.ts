import { expect, test } from 'vitest';
import { createManualClock } from '../../test/support/manual-clock.ts';
import { sleep, type Clock } from '../base/system.ts';
import { createFactoryClient } from './factory/client.ts';
import { request, responseError, type Fetch, type WebRequest } from './http.ts';
import { retryingFetch } from './retrying-fetch.ts';

type Reply = (clock: Clock, signal?: AbortSignal) => Response | Promise<Response>;

const systemError = (code: string) => Object.assign(new Error(`connect ${code}`), { code });
const fails = (cause: Error) => () => Promise.reject(new TypeError('fetch failed', { cause }));
const answers =
  (status: number, headers = {}) =>
  () =>
    new Response(status === 200 ? 'whole' : `status ${status}`, { status, headers });
const after =
  (ms: number, reply: () => Response): Reply =>
  (clock, signal) =>
    sleep(clock, ms, signal).then(reply);
const ok = answers(200);
const reset = fails(systemError('ECONNRESET'));
const bothFamilies = fails(new AggregateError([systemError('ETIMEDOUT'), systemError('ENETUNREACH')]));
const breaksOff = () => new Response(new ReadableStream({ pull: (body) => body.error(systemError('UND_ERR_SOCKET')) }));

/** The server gives the replies in turn, and then repeats the last. */
async function exchange(replies: readonly Reply[], use: (fetch: Fetch, clock: Clock) => Promise<unknown>) {
  const clock = createManualClock();
  let attempts = 0;
  const fetch = retryingFetch(
    async (_, init) => (replies[attempts++] ?? replies.at(-1) ?? ok)(clock, init?.signal ?? undefined),
    clock,
  );
  const outcome = use(fetch, clock).catch((error) => error.message);
  await clock.advance(3_600_000);

  return [await outcome, attempts];
}

const textOf = (init: WebRequest) => async (fetch: Fetch) => (await request(fetch, 'https://a.test', init)).text();

test.each([
  ['a reset', [reset, ok], {}, 'whole', 2],
  ['a silent server', [after(1e9, ok), ok], {}, 'whole', 2],
  ['a slow server', [after(25_000, ok)], {}, 'whole', 1],
  ['a body that breaks off', [breaksOff, ok], {}, 'whole', 2],
  ['a busy gateway', [answers(502), answers(503), ok], {}, 'whole', 3],
  ['a short rate limit', [answers(429, { 'retry-after': '5' }), ok], {}, 'whole', 2],
  ['a long rate limit', [answers(429, { 'retry-after': '900' })], {}, 'status 429', 1],
  ['a missing file', [answers(404)], {}, 'status 404', 1],
  ['a gateway that stays down', [answers(503)], {}, 'status 503', 3],
  ['a server that stays silent', [after(1e9, ok)], {}, 'https://a.test: no answer within 30000 ms', 3],
  ['two failing addresses', [bothFamilies], {}, 'https://a.test: connect ETIMEDOUT; connect ENETUNREACH', 3],
  ['a refusal', [fails(systemError('ECONNREFUSED'))], {}, 'https://a.test: connect ECONNREFUSED', 1],
  ['a reset of a POST', [reset, ok], { method: 'POST' }, 'https://a.test: connect ECONNRESET', 1],
  ['a reset of a POST that is safe', [reset, ok], { method: 'POST', isRetried: true }, 'whole', 2],
  ['an interruption', [reset, ok], { signal: AbortSignal.abort() }, 'https://a.test: stopped', 1],
])('%s', async (_, replies, init, ...outcomeAndAttempts) => {
  expect(await exchange(replies, textOf(init))).toEqual(outcomeAndAttempts);
});

test('a response beyond the read-ahead arrives whole', async () => {
  const chunks = Array.from({ length: 20 }, (_, at) => Buffer.alloc(2 ** 20, at));
  const fetch = retryingFetch(async () => new Response(ReadableStream.from(chunks)), createManualClock());

  const received = Buffer.from(await (await fetch('https://a.test')).arrayBuffer());

  expect(received.equals(Buffer.concat(chunks))).toBe(true);
});

test.each([
  ['answers after 14 minutes', [after(14 * 60_000, ok)], undefined],
  ['builds on behind a gateway that gives up', [...Array(8).fill(after(60_000, answers(504))), ok], undefined],
  ['never finishes', [after(60_000, answers(504))], expect.stringContaining('no answer within 900000 ms')],
])('an installer from a factory that %s', async (_, replies, expected) => {
  const [outcome] = await exchange(replies, (fetch, clock) =>
    createFactoryClient({ base: 'https://a.test', fetch, clock }).buildInstaller('a.test/installer/1:v1.14.1'),
  );

  expect(outcome).toEqual(expected);
});

test("an error quotes only the title of a gateway's page", async () => {
  const page = new Response('<html>\n<head><title>502 Bad Gateway</title></head><body>…', { status: 502 });

  expect((await responseError(page, 'GET /versions')).message).toBe('GET /versions: 502 Bad Gateway');
});
