/** The pod probe: a server pod and a client pod on each node test the pod network, Services and DNS. */
import { messageOf } from '../../base/errors.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { LiveObject, Manifest, ObjectServer } from '../../kubernetes/port.ts';
import { listAt, textAt, valueAt } from '../../talos/effective/accessors.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { refusalText } from '../object-facts.ts';
import { clientPod, openPolicy, ownerJob, serverPod, serverService, type ProbeSpec } from './manifests.ts';
import { ProbeObjects } from './objects.ts';

export interface Probe extends ProbeSpec {
  readonly server: ObjectServer;
  /** The names of the Nodes to test from. */
  readonly nodes: readonly string[];
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called if the objects could not be removed. They then expire. */
  readonly onLeftover: (reason: unknown) => void;
}

/** Returns a result for each node. Rejects only when aborted. */
export async function runProbe(probe: Probe): Promise<readonly ProbeResult[]> {
  const objects = new ProbeObjects(probe.server, probe.name, probe.signal);
  try {
    return await runNetworkTests(probe, objects);
  } catch (reason) {
    probe.signal.throwIfAborted();
    return probe.nodes.map((node) => ({ kind: 'untested', node, why: refusalText(messageOf(reason)) }));
  } finally {
    await objects.remove().catch(probe.onLeftover);
  }
}

async function runNetworkTests(probe: Probe, objects: ProbeObjects): Promise<readonly ProbeResult[]> {
  await objects.create(ownerJob(probe));
  await objects.create(openPolicy(probe));
  const serviceIp = textAt(await objects.create(serverService(probe)), 'spec', 'clusterIP') ?? '';
  const servers = await runPods(
    probe,
    objects,
    probe.nodes.map((node, index) => serverPod(probe, node, index)),
    isServing,
  );
  const serving = servers
    .filter(isServing)
    .map((pod) => ({ node: nodeOf(pod), ip: textAt(pod, 'status', 'podIP') ?? '' }));
  const clients = await runPods(
    probe,
    objects,
    serving.map(({ node }, index) => clientPod(probe, node, index, { peers: peersOf(serving, index), serviceIp })),
    hasVerdict,
  );
  const events = await objects.events();
  return [
    ...servers.filter((pod) => !isServing(pod)).map((pod) => notRunResult(pod, events)),
    ...clients.map((pod, index): ProbeResult =>
      hasVerdict(pod)
        ? {
            kind: 'tested',
            node: nodeOf(pod),
            peers: peersOf(serving, index).map(({ node }) => node),
            failed: failuresOf(pod),
          }
        : notRunResult(pod, events),
    ),
  ];
}

const MAX_PEERS = 6;

/**
 * The nodes that one node tests: itself, and a few others spread evenly over the list. Every node gets the same load, and the total work grows
 * linearly.
 */
export function peersOf<T>(all: readonly T[], index: number): readonly T[] {
  const length = Math.min(all.length, MAX_PEERS);
  const offsets = Array.from({ length }, (_, step) => (step < 2 ? step : Math.floor((step * all.length) / length)));
  return offsets.flatMap((offset) => all[(index + offset) % all.length] ?? []);
}

const ROUND_MS = 90_000;
const POLL_MS = 2_000;

/** Waits until every pod is done or has failed, or until the timeout. Returns the pods in the given order. */
async function runPods(
  { clock, signal }: Probe,
  objects: ProbeObjects,
  manifests: readonly Manifest[],
  isDone: (pod: LiveObject) => boolean,
): Promise<readonly LiveObject[]> {
  const creations = manifests.map((manifest) => objects.create(manifest));
  // Let all creations settle first, so that none is in flight when a failure triggers cleanup.
  await Promise.allSettled(creations);
  let pods = await Promise.all(creations);
  const until = monotonic(clock) + ROUND_MS;
  while (!pods.every((pod) => isDone(pod) || hasPodFailed(pod)) && monotonic(clock) < until) {
    await sleep(clock, POLL_MS, signal);
    const live = new Map((await objects.pods()).map((pod) => [pod.metadata.name, pod]));
    pods = pods.map((pod) => live.get(pod.metadata.name) ?? pod);
  }
  return pods;
}

function nodeOf(pod: LiveObject): string {
  return textAt(pod, 'spec', 'nodeName') ?? '';
}

function stateOf(pod: LiveObject, state: 'waiting' | 'running' | 'terminated'): unknown {
  return valueAt(listAt(pod, 'status', 'containerStatuses')[0], 'state', state);
}

function isServing(pod: LiveObject): boolean {
  return stateOf(pod, 'running') !== undefined && textAt(pod, 'status', 'podIP') !== undefined;
}

function failuresOf(pod: LiveObject): readonly string[] {
  return (textAt(stateOf(pod, 'terminated'), 'message') ?? '').match(/(?<=^failed )\S+$/gm)?.toSorted() ?? [];
}

function hasVerdict(pod: LiveObject): boolean {
  return textAt(pod, 'status', 'phase') === 'Succeeded' || failuresOf(pod).length > 0;
}

function hasPodFailed(pod: LiveObject): boolean {
  return (
    textAt(pod, 'status', 'phase') === 'Failed' ||
    /Image|CrashLoop/.test(textAt(stateOf(pod, 'waiting'), 'reason') ?? '')
  );
}

/**
 * The result for a probe pod that did not run. A starting pod without a warning event is `untested` rather than `stuck`, since its image pull
 * may just be slow.
 */
function notRunResult(pod: LiveObject, events: readonly LiveObject[]): ProbeResult {
  const warning = events.findLast((event) => textAt(event, 'involvedObject', 'name') === pod.metadata.name);
  const messages = [pod['status'], stateOf(pod, 'terminated'), stateOf(pod, 'waiting'), warning].map((part) =>
    textAt(part, 'message'),
  );
  const isIgnored = listAt(pod, 'status', 'containerStatuses').length === 0;
  return {
    kind: !hasPodFailed(pod) && (warning !== undefined || isIgnored) ? 'stuck' : 'untested',
    node: nodeOf(pod),
    why:
      messages.find(Boolean)?.trim() ??
      `the pod is still ${textAt(pod, 'status', 'phase')} after ${ROUND_MS / 1_000} s`,
  };
}
