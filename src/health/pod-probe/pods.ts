/** Runs the pods of a probe, reads their results, and removes them. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { LiveObject, Manifest, ObjectServer } from '../../kubernetes/port.ts';
import { listAt, textAt, valueAt } from '../../talos/effective/accessors.ts';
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

/** Waits until every pod is done or has failed, or until the timeout. Returns the pods in the given order. */
export async function runPods(
  probe: ProbeSetting,
  objects: ProbeObjects,
  manifests: readonly Manifest[],
  isDone: (pod: LiveObject) => boolean,
): Promise<readonly LiveObject[]> {
  return awaitPods(probe, objects, await createPods(objects, manifests), { isDone });
}

export async function createPods(
  objects: ProbeObjects,
  manifests: readonly Manifest[],
): Promise<readonly LiveObject[]> {
  const creations = manifests.map((manifest) => objects.create(manifest));
  // Let all creations settle first, so that none is in flight when a failure triggers cleanup.
  await Promise.allSettled(creations);
  return Promise.all(creations);
}

export async function awaitPods(
  { clock, signal, stuckMs = ROUND_MS }: ProbeSetting,
  objects: ProbeObjects,
  created: readonly LiveObject[],
  { isDone, withinMs = ROUND_MS }: { readonly isDone: (pod: LiveObject) => boolean; readonly withinMs?: number },
): Promise<readonly LiveObject[]> {
  const since = monotonic(clock);
  let pods = created;

  for (;;) {
    const open = pods.filter((pod) => !isDone(pod) && !hasPodFailed(pod));
    const waitedMs = monotonic(clock) - since;
    if (open.length === 0 || waitedMs >= withinMs) return pods;

    const events = waitedMs >= stuckMs ? await objects.events() : undefined;
    if (events !== undefined && open.every((pod) => notRunResult(pod, events).kind === 'stuck')) return pods;

    await sleep(clock, POLL_MS, signal);
    const live = new Map((await objects.pods()).map((pod) => [pod.metadata.name, pod]));
    pods = pods.map((pod) => live.get(pod.metadata.name) ?? pod);
  }
}

export function nodeOf(pod: LiveObject): string {
  return textAt(pod, 'spec', 'nodeName') ?? '';
}

export function stateOf(pod: LiveObject, state: 'waiting' | 'running' | 'terminated'): unknown {
  return valueAt(listAt(pod, 'status', 'containerStatuses')[0], 'state', state);
}

export function ipOf(pod: LiveObject): string {
  return textAt(pod, 'status', 'podIP') ?? '';
}

export function isServing(pod: LiveObject): boolean {
  return stateOf(pod, 'running') !== undefined && textAt(pod, 'status', 'podIP') !== undefined;
}

export function failuresOf(pod: LiveObject): readonly string[] {
  return (textAt(stateOf(pod, 'terminated'), 'message') ?? '').match(/(?<=^failed )\S+$/gm)?.toSorted() ?? [];
}

export function hasVerdict(pod: LiveObject): boolean {
  return textAt(pod, 'status', 'phase') === 'Succeeded' || failuresOf(pod).length > 0;
}

function hasPodFailed(pod: LiveObject): boolean {
  return (
    textAt(pod, 'status', 'phase') === 'Failed' ||
    /Image|CrashLoop|ContainerError|ContainerConfigError/.test(textAt(stateOf(pod, 'waiting'), 'reason') ?? '')
  );
}

/**
 * The result for a probe pod that did not run. A starting pod without a warning event is `untested` rather than `stuck`, since its image pull
 * may just be slow.
 */
export function notRunResult(pod: LiveObject, events: readonly LiveObject[]): ProbeResult {
  const warning = events.findLast((event) => textAt(event, 'involvedObject', 'name') === pod.metadata.name);
  const messages = [pod['status'], stateOf(pod, 'terminated'), stateOf(pod, 'waiting'), warning].map((part) =>
    textAt(part, 'message'),
  );
  const isIgnored = listAt(pod, 'status', 'containerStatuses').length === 0;

  const isStuck = !hasPodFailed(pod) && (warning !== undefined || isIgnored);

  return {
    kind: isStuck ? 'stuck' : 'untested',
    open: !isStuck && !hasPodFailed(pod) ? 'starting' : undefined,
    node: nodeOf(pod),
    why:
      messages.find(Boolean)?.trim() ??
      `the pod is still ${textAt(pod, 'status', 'phase')} after ${ROUND_MS / 1_000} s`,
  };
}
