import { expect, test } from 'vitest';
import { EMPTY_KUBERNETES } from '../../../test/support/empty-kubernetes.ts';
import { IchorError } from '../../base/errors.ts';
import type { Clock } from '../../base/system.ts';
import type { LiveObject, Manifest, ObjectServer } from '../../kubernetes/port.ts';
import { peersOf, runProbe } from './probe.ts';

const RUNNING = { phase: 'Running', podIP: '10.244.0.2', containerStatuses: [{ state: { running: {} } }] };
const usual = ({ metadata }: Manifest): object => (metadata.name.includes('server') ? RUNNING : { phase: 'Succeeded' });

/** Binds a pod to the node that its affinity names. */
function scheduled(object: Manifest): Manifest {
  const nodeName = /"values":\["(\w+)"\]/.exec(JSON.stringify(object))?.[1];

  return nodeName === undefined ? object : { ...object, spec: { ...(object['spec'] as object), nodeName } };
}

/** Probes two nodes against a fake object store, which starts with an expired probe and a running probe. `statusOf` sets each object's status. */
async function probeWith(
  statusOf: (object: Manifest) => object,
  { signal } = new AbortController(),
  calls: Partial<ObjectServer> = {},
) {
  let now = 3_600_000;
  const clock: Clock = {
    now: () => now,
    setTimer: (ms, callback) => ((now += ms), queueMicrotask(callback), () => {}),
  };
  const stored = new Map<string, LiveObject>();
  const put = (plural: string, object: Manifest, at = now): LiveObject => {
    const uid = `${plural}/${object.metadata.name}`;
    const live = {
      ...object,
      metadata: { ...object.metadata, uid, resourceVersion: '1', creationTimestamp: new Date(at).toISOString() },
    };
    stored.set(uid, live);

    return live;
  };
  for (const [name, at] of Object.entries({ expired: 0, running: now }))
    put('pods', { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { 'ichor.dev/probe': name } } }, at);
  const server: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    apply: async ({ plural }, object) => ({
      kind: 'applied',
      object: put(plural, { ...scheduled(object), status: statusOf(object) }),
    }),
    list: async ({ plural }) => [...stored.values()].filter(({ metadata }) => metadata.uid.startsWith(plural)),
    remove: async (_, uid) => void stored.delete(uid),
    ...calls,
  };
  const results = await runProbe({
    name: 'p',
    image: 'busybox',
    nodes: ['a', 'b'],
    server,
    clock,
    signal,
    onLeftover() {},
  }).catch(() => 'stopped');

  return { results, left: [...stored.keys()] };
}

const ended = (message: string) => ({ phase: 'Failed', containerStatuses: [{ state: { terminated: { message } } }] });

test.each([
  ['failed tests', 'placed', ended('failed pod:a\nfailed dns\n'), { kind: 'tested', failed: ['dns', 'pod:a'] }],
  ['an image without the tools', 'placed', ended('the image has no nc'), { kind: 'untested' }],
  [
    'a failed pull',
    'server',
    { containerStatuses: [{ state: { waiting: { reason: 'ErrImagePull' } } }] },
    { kind: 'untested' },
  ],
  ['a kubelet that ignores its pod', 'server', { phase: 'Pending' }, { kind: 'stuck' }],
])('a probe reports %s, tests the other node, and cleans up', async (_, role, status, result) => {
  const { results, left } = await probeWith((one) => (one.metadata.name === `p-${role}-1` ? status : usual(one)));

  expect(results).toContainEqual(expect.objectContaining({ node: 'b', ...result }));
  expect(results).toContainEqual(expect.objectContaining({ node: 'a', failed: [] }));
  expect(left).toEqual(['pods/running']);
});

test('a read that is refused blames no node', async () => {
  const list = () => Promise.reject(new IchorError('permission-denied', 'events is forbidden'));
  const { results } = await probeWith(usual, undefined, { list });

  expect(results).toMatchObject(['a', 'b'].map((node) => ({ node, kind: 'untested', open: 'unread' })));
});

test('an aborted probe cleans up', async () => {
  const stop = new AbortController();

  expect(await probeWith(({ kind }) => (kind === 'Pod' && stop.abort(), {}), stop)).toEqual({
    results: 'stopped',
    left: ['pods/running'],
  });
});

test.each([1, 2, 6, 7, 500])('each of %i nodes is called by as many different nodes as it calls', (length) => {
  const nodes = Array.from({ length }, (_, index) => index);
  const called = nodes.flatMap((index) => [...new Set(peersOf(nodes, index))]);

  expect(new Set(nodes.map((node) => called.filter((one) => one === node).length))).toEqual(
    new Set([Math.min(length, 6)]),
  );
});
