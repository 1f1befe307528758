/**
 * Tests a cluster component with short-lived pods that act like user workloads and are then removed. After a kill, a rerun continues with the
 * existing pods.
 */
import { createHash } from 'node:crypto';
import { podStateOf } from '../pod-state.ts';
import { objectText, referenceOf } from './manifests.ts';
import { FIELD_MANAGER } from './owner.ts';
import { KindResolver } from './kinds.ts';
import type { LiveObject, Manifest, ObjectAddress, ObjectServer } from '../port.ts';
import { RECORD_FIELDS, RECORDS } from '../records.ts';
import { PODS } from '../kinds/pods.ts';

export interface Proof {
  /** The label value on the test's objects, such as `cni`. */
  readonly name: string;
  /** The namespace of the test's objects. Default: kube-system. */
  readonly namespace?: string;
  /** Each round starts once the previous round's pods have succeeded, and receives the objects created so far. */
  readonly rounds: readonly Round[];
  /** Called after the last round, while the pods still exist. */
  readonly beforeRemoval?: () => Promise<void>;
  /** Objects that the API must list for the test to pass. */
  readonly lists?: { readonly apiVersion: string; readonly plural: string; readonly names: readonly string[] };
}

export type Round = (earlier: readonly LiveObject[]) => readonly Manifest[];

export type ProofOutcome =
  | { readonly kind: 'proved' }
  | { readonly kind: 'waiting'; readonly waitingFor: string }
  /** A test pod ran and failed. */
  | { readonly kind: 'failed'; readonly why: string };

const LABEL = RECORDS.proof.name;
const DIGEST = RECORD_FIELDS.digest;

export async function runProof(server: ObjectServer, proof: Proof, signal: AbortSignal): Promise<ProofOutcome> {
  const kinds = new KindResolver(server);
  const { lists } = proof;

  if (lists !== undefined) {
    const listed = new Set((await server.list(lists, { signal })).map(({ metadata }) => metadata.name));
    const absent = lists.names.filter((name) => !listed.has(name));
    if (absent.length > 0)
      return { kind: 'waiting', waitingFor: `${lists.plural} of ${lists.apiVersion} for ${absent.join(', ')}` };
  }

  const createdObjects: LiveObject[] = [];
  for (const round of proof.rounds) {
    const own: LiveObject[] = [];
    for (const manifest of round(createdObjects)) {
      const object = withProofMetadata(manifest, proof.name);
      const address = await kinds.addressOf(referenceOf(object), { signal });
      if (address === undefined) return { kind: 'waiting', waitingFor: `the kind ${object.kind} to be served` };

      const live = await ensureTestObject(server, address, object, signal);
      if (live === undefined)
        return { kind: 'waiting', waitingFor: `an earlier ${objectText(referenceOf(object))} to be gone` };

      own.push(live);
    }

    const states = own.map(testObjectState);
    const failure = states.find(({ kind }) => kind === 'failed');
    if (failure?.kind === 'failed') {
      await removeProof(server, proof.name, signal, proof.namespace);
      return failure;
    }

    const firstWaiting = states.find(({ kind }) => kind === 'waiting');
    if (firstWaiting?.kind === 'waiting') return firstWaiting;

    createdObjects.push(...own);
  }

  await proof.beforeRemoval?.();
  await removeProof(server, proof.name, signal, proof.namespace);
  return { kind: 'proved' };
}

/** Deletes the test's objects, pods first, because a claim cannot be deleted while a pod uses it. */
async function removeProof(
  server: ObjectServer,
  name: string,
  signal: AbortSignal,
  namespace = 'kube-system',
): Promise<void> {
  for (const plural of ['pods', 'persistentvolumeclaims', 'secrets']) {
    const found = await server.list({ apiVersion: 'v1', plural, namespace }, { signal });
    for (const { metadata } of found) {
      if (metadata.labels?.[LABEL] !== name || metadata['deletionTimestamp'] !== undefined) continue;
      const address = { apiVersion: 'v1', plural, namespace, name: metadata.name };
      await server.remove(address, metadata.uid, { signal });
    }
  }
}

/**
 * Returns the live object, creating it if needed. Undefined while an earlier run's object is being deleted. That object cannot be reused: pods
 * are immutable, and an old result is stale.
 */
async function ensureTestObject(
  server: ObjectServer,
  address: ObjectAddress,
  object: Manifest,
  signal: AbortSignal,
): Promise<LiveObject | undefined> {
  const live = await server.get(address, { signal });
  const isOld = live !== undefined && live.metadata.annotations?.[DIGEST] !== object.metadata.annotations?.[DIGEST];
  const isOver = live?.kind === 'Pod' && PODS.parse(live).status.reason === 'DeadlineExceeded';
  if (live !== undefined && (isOld || isOver || live.metadata['deletionTimestamp'] !== undefined)) {
    await server.remove(address, live.metadata.uid, { signal });
    return undefined;
  }

  if (live !== undefined) return live;

  const answer = await server.apply(address, object, { manager: FIELD_MANAGER, force: true }, { signal });
  if (answer.kind === 'applied') return answer.object;

  throw new Error(`${objectText(referenceOf(object))} belongs to another manager`);
}

function withProofMetadata(object: Manifest, proof: string): Manifest {
  const digest = createHash('sha256').update(JSON.stringify(object)).digest('hex').slice(0, 16);
  const { labels, annotations } = object.metadata;

  return {
    ...object,
    metadata: {
      ...object.metadata,
      labels: { ...labels, [LABEL]: proof },
      annotations: { ...annotations, [DIGEST]: digest },
    },
  };
}

type TestObjectState = { readonly kind: 'done' } | Exclude<ProofOutcome, { readonly kind: 'proved' }>;

function testObjectState(object: LiveObject): TestObjectState {
  if (object.kind !== 'Pod') return { kind: 'done' };

  const name = `Pod ${object.metadata.name}`;
  const state = podStateOf(PODS.parse(object));
  if (state.kind === 'succeeded') return { kind: 'done' };
  if (state.kind === 'failed') return { kind: 'failed', why: state.why ?? `${name} has failed without a message` };

  const why = state.kind === 'pending' ? state.why : undefined;
  return { kind: 'waiting', waitingFor: `${name}${why === undefined ? '' : ` (${why})`}` };
}
