import { expect, test } from 'vitest';
import { createInProcessKubernetesConnector } from './in-process.ts';
import { ReadCache } from './read-cache.ts';
import { readingThrough } from './session.ts';

const NODES = '/api/v1/nodes';
const BODY = JSON.stringify({ items: [], groups: [{ versions: [{ groupVersion: 'a.example/v1' }] }] });

function open(failing?: string) {
  const time = { now: 0 };
  const clock = { now: () => time.now, setTimer: () => () => undefined };
  const sent: string[] = [];
  const connector = createInProcessKubernetesConnector(clock, {
    async send({ path }) {
      sent.push(path.replace(/\?.*/, ''));
      return { status: sent.at(-1) === failing ? 403 : 200, body: BODY };
    },
  });
  const cache = new ReadCache(clock);
  const plain = connector.connect({ host: 'api', port: 6443 }, { caPem: '', certPem: '', keyPem: '' });

  return { cache, sent, time, session: readingThrough(cache, plain) };
}

test.each<[string, number, (opened: ReturnType<typeof open>) => unknown]>([
  ['nothing', 1, () => undefined],
  ['the start of a recheck', 2, ({ cache }) => cache.clear()],
  ['five seconds', 2, ({ time }) => (time.now += 5_000)],
  ['a write', 2, ({ session }) => session.objects.remove({ apiVersion: 'v1', plural: 'nodes', name: 'a' }, 'uid')],
])('two reads with %s between them cost %i requests', async (_, count, between) => {
  const opened = open();

  await opened.cache.during(async () => {
    await opened.session.nodes();
    await between(opened);
    await opened.session.nodes();
  });

  expect(opened.sent.filter((path) => path === NODES)).toHaveLength(count);
});

test('no answer outlasts its assessment', async () => {
  const { cache, session, sent } = open();

  await cache.during(() => session.nodes());
  await session.nodes();

  expect(sent).toEqual([NODES, NODES]);
});

test('a failure is not kept', async () => {
  const { cache, session, sent } = open(NODES);

  await expect(cache.during(() => session.nodes().catch(() => session.nodes()))).rejects.toThrow('403');

  expect(sent).toEqual([NODES, NODES]);
});

test.each([
  [undefined, ['a']],
  ['/apis', ['a', 'b']],
])('a group is skipped only if it is known to be absent (failing: %s)', async (failing, asked) => {
  const { cache, session, sent } = open(failing);
  const list = (group: string) => session.objects.list({ apiVersion: `${group}.example/v1`, plural: 'things' });

  expect(await cache.during(() => Promise.all(['a', 'b'].map(list)))).toEqual([[], []]);

  expect(sent).toEqual(['/apis', ...asked.map((group) => `/apis/${group}.example/v1/things`)]);
});
