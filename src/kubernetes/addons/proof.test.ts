import { expect, test } from 'vitest';
import type { LiveObject, ObjectServer } from '../port.ts';
import { runProof, type Proof, type ProofOutcome } from './proof.ts';
import { testPod } from './test-pod.ts';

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

/** A writer and then a reader on each node. */
const proofOn = (nodes: readonly string[]): Proof => ({
  name: 'volumes',
  rounds: ['write', 'read'].map(
    (script) => () =>
      nodes.map((node, index) => testPod({ name: `${script}-${index}`, image: 'busybox', script, node })),
  ),
});
const SUCCEEDED = { phase: 'Succeeded' };

async function proved(server: ObjectServer, nodes: readonly string[] = NODES): Promise<ProofOutcome> {
  for (let looks = 0; looks < 5; looks += 1) {
    const outcome = await runProof(server, proofOn(nodes), signal);
    if (outcome.kind !== 'waiting' || !outcome.waitingFor.includes('to be gone')) return outcome;
  }
  throw new Error('it waits for ever');
}

test('the rounds run in order, and the test pods are removed', async () => {
  const started = new Set<string>();
  const server = clusterWith(({ metadata }) => started.add(metadata.name) && SUCCEEDED);

  expect(await proved(server)).toEqual({ kind: 'proved' });
  expect([...started]).toEqual(['write-0', 'write-1', 'read-0', 'read-1']);
  expect([...server.pods]).toEqual([]);
});

test("a failed pod's output is reported as the reason, and the test pods are removed", async () => {
  const message = 'the file is gone\n';
  const failed = { phase: 'Failed', containerStatuses: [{ state: { terminated: { message } } }] };
  const server = clusterWith(({ metadata }) => (metadata.name === 'read-1' ? failed : SUCCEEDED));

  expect(await proved(server)).toEqual({ kind: 'failed', why: message.trim() });
  expect([...server.pods]).toEqual([]);
});

test('the test waits for a pending pod and reports why, and recreates its pods if the nodes change', async () => {
  const waiting = { reason: 'ImagePullBackOff', message: 'no such image' };
  const stuck = { phase: 'Pending', containerStatuses: [{ state: { waiting } }] };
  let isStuck = true;
  const server = clusterWith(() => (isStuck ? stuck : SUCCEEDED));

  expect(await proved(server, ['w-1', 'w-2'])).toEqual({
    kind: 'waiting',
    waitingFor: 'Pod write-0 (no such image)',
  });

  isStuck = false;
  expect(await proved(server)).toEqual({ kind: 'proved' });
});
