/** Runs the pods of a probe, reads their results, and removes them. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { ObjectEvent, Pod } from '../../kubernetes/kinds/pods.ts';
import type { Manifest, ObjectServer } from '../../kubernetes/port.ts';
import type { ProbeResult } from '../object-evidence.ts';
import { refusalText } from '../object-facts.ts';
import { openPolicy, ownerJob, type ProbeSpec } from './manifests.ts';
import { ProbeObjects } from './objects.ts';

export interface ProbeSetting extends ProbeSpec {
  readonly server: ObjectServer;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Called if the objects could not be removed. They then expire. */
  readonly onLeftover: (reason: unknown) => void;
  /** How long to wait for a pod that its node ignores or fails to start. One that is visibly starting always gets 90 seconds. */
  readonly stuckMs?: number;
}

/** If the API refuses an object, each of the nodes is `untested`. Rejects only when aborted. */
export async function withProbeObjects(
  probe: ProbeSetting,
  nodes: readonly string[],
  test: (objects: ProbeObjects) => Promise<readonly ProbeResult[]>,
): Promise<readonly ProbeResult[]> {
  const objects = new ProbeObjects(probe.server, probe.name, probe.signal);
  try {
    await objects.create(ownerJob(probe));
    await objects.create(openPolicy(probe));
    return await test(objects);
  } catch (reason) {
    probe.signal.throwIfAborted();
    const why = refusalText(messageOf(reason));
    return nodes.map((node) => ({ kind: 'untested', node, why, open: isUnanswered(reason) ? 'unread' : undefined }));
  } finally {
    await objects.remove().catch(probe.onLeftover);
  }
}

function isUnanswered(reason: unknown): boolean {
  return reason instanceof IchorError && ['unreachable', 'deadline', 'interrupted'].includes(reason.code);
}

const ROUND_MS = 90_000;
const POLL_MS = 1_000;
/** A few pods are cheap to list, and usually done within seconds, so a whole second would add much to their test. */
const QUICK_POLL = { ms: 250, forMs: 5_000, maxPods: 6 };

/** Waits until every pod is done or has failed, or until the timeout. Returns the pods in the given order. */
export async function runPods(
  probe: ProbeSetting,
  objects: ProbeObjects,
  manifests: readonly Manifest[],
  isDone: (pod: Pod) => boolean,
): Promise<readonly Pod[]> {
  return awaitPods(probe, objects, await createPods(objects, manifests), { isDone });
}

export async function createPods(objects: ProbeObjects, manifests: readonly Manifest[]): Promise<readonly Pod[]> {
  const creations = manifests.map((manifest) => objects.createPod(manifest));
  // Let all creations settle first, so that none is in flight when a failure triggers cleanup.
  await Promise.allSettled(creations);
  return Promise.all(creations);
}

export async function awaitPods(
  { clock, signal, stuckMs = ROUND_MS }: ProbeSetting,
  objects: ProbeObjects,
  created: readonly Pod[],
  { isDone, withinMs = ROUND_MS }: { readonly isDone: (pod: Pod) => boolean; readonly withinMs?: number },
): Promise<readonly Pod[]> {
  const since = monotonic(clock);
  let pods = created;

  for (;;) {
    const open = pods.filter((pod) => !isDone(pod) && !hasPodFailed(pod));
    const waitedMs = monotonic(clock) - since;
    if (open.length === 0 || waitedMs >= withinMs) return pods;

    const events = waitedMs >= stuckMs ? await objects.events() : undefined;
    if (events !== undefined && open.every((pod) => notRunResult(pod, events).kind === 'stuck')) return pods;

    const isQuick = pods.length <= QUICK_POLL.maxPods && waitedMs < QUICK_POLL.forMs;
    await sleep(clock, isQuick ? QUICK_POLL.ms : POLL_MS, signal);
    const live = new Map((await objects.pods()).map((pod) => [pod.metadata.name, pod]));
    pods = pods.map((pod) => live.get(pod.metadata.name) ?? pod);
  }
}

export function nodeOf(pod: Pod): string {
  return pod.spec.nodeName ?? '';
}

/** The state of the pod's only container. Undefined until the kubelet has reported it. */
export function stateOf({ status }: Pod): Pod['status']['containerStatuses'][number]['state'] | undefined {
  return status.containerStatuses[0]?.state;
}

export function ipOf(pod: Pod): string {
  return pod.status.podIP ?? '';
}

export function isServing(pod: Pod): boolean {
  return stateOf(pod)?.running !== undefined && pod.status.podIP !== undefined;
}

export function failuresOf(pod: Pod): readonly string[] {
  return (
    stateOf(pod)
      ?.terminated?.message?.match(/(?<=^failed )\S+$/gm)
      ?.toSorted() ?? []
  );
}

/** The kubelet reports the container's exit first, and the pod's phase only after it has removed the sandbox. */
export function hasVerdict(pod: Pod): boolean {
  return pod.status.phase === 'Succeeded' || stateOf(pod)?.terminated?.exitCode === 0 || failuresOf(pod).length > 0;
}

function hasPodFailed(pod: Pod): boolean {
  return (
    pod.status.phase === 'Failed' ||
    /Image|CrashLoop|ContainerError|ContainerConfigError/.test(stateOf(pod)?.waiting?.reason ?? '')
  );
}

/**
 * The result for a probe pod that did not run. A starting pod without a warning event is `untested` rather than `stuck`, since its image pull
 * may just be slow.
 */
export function notRunResult(pod: Pod, events: readonly ObjectEvent[]): ProbeResult {
  const warning = events.findLast(({ involvedObject }) => involvedObject.name === pod.metadata.name);
  const state = stateOf(pod);
  const messages = [pod.status, state?.terminated, state?.waiting, warning].map((part) => part?.message);

  const isIgnored = state === undefined;
  const isStuck = !hasPodFailed(pod) && (warning !== undefined || isIgnored);

  return {
    kind: isStuck ? 'stuck' : 'untested',
    open: !isStuck && !hasPodFailed(pod) ? 'starting' : undefined,
    node: nodeOf(pod),
    why: messages.find(Boolean)?.trim() ?? `the pod is still ${pod.status.phase}`,
  };
}
