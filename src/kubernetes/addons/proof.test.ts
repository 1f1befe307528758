import { expect, test } from 'vitest';
import type { LiveObject, ObjectServer } from '../port.ts';
import { podNetworkProof } from './pod-network-proof.ts';
import { runProof, type ProofOutcome } from './proof.ts';

const { signal } = new AbortController();
const NODES = ['cp-1', 'w-1'];

/** A fake API server that stores pods. `statusOf` stands in for the kubelet. */
function clusterWith(
  statusOf: (pod: LiveObject) => unknown,
): ObjectServer & { readonly pods: Map<string, LiveObject> } {
  const pods = new Map<string, LiveObject>();
  const seen = (pod: LiveObject): LiveObject => ({ ...pod, status: statusOf(pod) });
  const never = (): never => {
    throw new Error('not called');
  };
  return {
    pods,
    apiVersions: never,
    patch: never,
    merge: never,
    evict: never,
    kinds: async () => [{ kind: 'Pod', plural: 'pods', isNamespaced: true }],
    get: async ({ name }) => [pods.get(name)].flatMap((pod) => (pod === undefined ? [] : [seen(pod)]))[0],
    list: async ({ plural }) => (plural === 'pods' ? [...pods.values()] : []),
    async apply({ name }, object) {
      const pod = { ...object, metadata: { ...object.metadata, uid: name, resourceVersion: '1' } };
      pods.set(name, pod);
      return { kind: 'applied', object: seen(pod) };
    },
    async remove({ name }) {
      pods.delete(name);
    },
  };
}

const SERVING = { phase: 'Running', podIP: '10.244.0.7', conditions: [{ type: 'Ready', status: 'True' }] };
const isClient = ({ metadata }: LiveObject): boolean => metadata.name.includes('-from-');

async function proved(server: ObjectServer, nodes: readonly string[] = NODES): Promise<ProofOutcome> {
  for (let looks = 0; looks < 5; looks += 1) {
    const outcome = await runProof(server, podNetworkProof(nodes, 'busybox'), signal);
    if (outcome.kind !== 'waiting' || !outcome.waitingFor.includes('to be gone')) return outcome;
  }
  throw new Error('it waits for ever');
}

// @proves F3-14
test('every node calls every other node, and the test pods are removed', async () => {
  const targets: unknown[] = [];
  const server = clusterWith((pod) => {
    if (!isClient(pod)) return SERVING;
    targets.push(pod['spec']);
    return { phase: 'Succeeded' };
  });

  expect(await proved(server)).toEqual({ kind: 'proved' });
  expect(JSON.stringify(targets)).toContain('"value":"w-1=http://10.244.0.7:8080/"');
  expect(JSON.stringify(targets)).toContain('"value":"cp-1=http://10.244.0.7:8080/"');
  expect([...server.pods]).toEqual([]);
});

test("a failed pod's output is reported as the reason, and the test pods are removed", async () => {
  const message = 'pods on w-1 do not answer on TCP\n';
  const failed = { phase: 'Failed', containerStatuses: [{ state: { terminated: { message } } }] };
  const server = clusterWith((pod) => (isClient(pod) ? failed : SERVING));

  expect(await proved(server)).toEqual({ kind: 'failed', why: message.trim() });
  expect([...server.pods]).toEqual([]);
});

test('the test waits for a pending pod and reports why, and recreates its pods if the nodes change', async () => {
  const waiting = { reason: 'ImagePullBackOff', message: 'no such image' };
  const stuck = { phase: 'Pending', containerStatuses: [{ state: { waiting } }] };
  let isStuck = true;
  const server = clusterWith((pod) => (isStuck ? stuck : isClient(pod) ? { phase: 'Succeeded' } : SERVING));

  expect(await proved(server, ['w-1', 'w-2'])).toEqual({
    kind: 'waiting',
    waitingFor: 'Pod ichor-test-network-0 (no such image)',
  });
  isStuck = false;
  expect(await proved(server)).toEqual({ kind: 'proved' });
});

test.each([1, 21])('with %i nodes each client calls exactly one server', async (length) => {
  const asked: number[] = [];
  const server = clusterWith((pod) => {
    if (isClient(pod)) asked.push(JSON.stringify(pod['spec']).split('http://').length - 1);
    return isClient(pod) ? { phase: 'Succeeded' } : SERVING;
  });

  await proved(
    server,
    Array.from({ length }, (_, index) => `w-${index}`),
  );
  expect(new Set(asked)).toEqual(new Set([1]));
});
