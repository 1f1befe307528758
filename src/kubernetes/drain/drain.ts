/**
 * Drains a node like `kubectl drain --ignore-daemonsets --delete-emptydir-data`: evicts all pods at once, honouring grace periods and
 * PodDisruptionBudgets. Waits until the pods are gone, not just until the evictions are accepted.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import { counted } from '../../base/plural.ts';
import { monotonic, sleep, type Clock } from '../../base/system.ts';
import type { ObjectServer } from '../port.ts';
import { operatorOf } from './operator-budgets.ts';
import { needsEviction, podName, listPlacedPods, type PlacedPod } from './pods.ts';
import type { Report } from '../../base/report.ts';

export interface DrainContext {
  readonly clock: Clock;
  /** An API server that answers; undefined while none does. */
  readonly objects: () => ObjectServer | undefined;
  readonly signal: AbortSignal;
  /** The Node is not Ready, so its kubelet may never stop the evicted pods. They get their grace period, and then stop with the node. */
  readonly isNotReady?: boolean;
  /** The uids of the pods to evict, if the others are to stay. */
  readonly only?: ReadonlySet<string>;
  readonly report: Report;
}

const POLL_MS = 1_000;
/** The eviction retry interval, the same as kubectl's. */
const RETRY_MS = 5_000;
/** How long a drain may make no progress. Another replica may first have to pull its image and start. */
export const DRAIN_STALL_TIMEOUT_MS = 10 * 60_000;
/** How long after its grace period a pod counts as stuck. The kubelet needs time to kill the pod and unmount its volumes. */
const STUCK_MS = 2 * 60_000;

interface Attempt {
  readonly retryAt: number;
  readonly why?: string;
  readonly isFinal?: boolean;
  /** When the pod was first seen terminating, by the local clock, since the API server's may differ. */
  readonly terminatingSince?: number;
}

/** Resolves with the number of evicted pods. Fails with the reason if a pod cannot be evicted. */
export async function drainNode(node: string, context: DrainContext): Promise<number> {
  const { clock, signal } = context;
  const attempts = new Map<string, Attempt>();
  const seen = new Set<string>();
  let left = '';
  let lastReported = '';
  let movedAt = monotonic(clock);

  for (;;) {
    const pods = await podsOn(node, context);
    const now = monotonic(clock);

    if (pods.kind === 'read') {
      if (pods.leaving.length === 0) return seen.size;

      for (const { uid } of pods.leaving) seen.add(uid);
      const state = pods.leaving.map(({ uid, endsBy }) => `${uid} ${endsBy ?? ''}`).join();
      if (state !== left) movedAt = now;
      left = state;
      await Promise.all(pods.leaving.map((pod) => evict(pod, attempts, context)));
      if (context.isNotReady === true && pods.leaving.every((pod) => onlyLacksKubelet(pod, attempts, now)))
        return seen.size;

      throwIfStuck(node, pods.leaving, attempts, now);
      const text = progressText(node, pods.leaving, attempts);
      const isBlocked = firstBlocked(pods.leaving, attempts) !== undefined;
      if (text !== lastReported) context.report(text, isBlocked ? undefined : 'detail');
      lastReported = text;
    }

    if (now - movedAt >= DRAIN_STALL_TIMEOUT_MS + maxGracePeriodMs(pods))
      throw stuckError(node, obstaclesOf(pods, attempts), blockedEvictionHint(pods));

    await sleep(clock, POLL_MS, signal);
  }
}

type PodListing =
  | { readonly kind: 'read'; readonly leaving: readonly PlacedPod[] }
  | { readonly kind: 'unread'; readonly why: string };

/** Tolerates errors, since the API server's control plane may just have gone down. */
async function podsOn(node: string, { objects, only, signal }: DrainContext): Promise<PodListing> {
  const server = objects();
  if (server === undefined) return { kind: 'unread', why: 'no API server answers' };

  try {
    const pods = await listPlacedPods(
      server,
      { signal, timeoutMs: 30_000 },
      { fieldSelector: `spec.nodeName=${node}` },
    );
    const leaving = pods.filter((pod) => needsEviction(pod) && only?.has(pod.uid) !== false);

    return { kind: 'read', leaving };
  } catch (reason) {
    signal.throwIfAborted();
    return { kind: 'unread', why: messageOf(reason) };
  }
}

async function evict(
  pod: PlacedPod,
  attempts: Map<string, Attempt>,
  { clock, objects, signal }: DrainContext,
): Promise<void> {
  const last = attempts.get(pod.uid);
  if (pod.endsBy !== undefined) {
    attempts.set(pod.uid, { retryAt: 0, terminatingSince: monotonic(clock), ...last });
    return;
  }

  if (last !== undefined && (last.isFinal === true || monotonic(clock) < last.retryAt)) return;

  try {
    const answer = await objects()?.evict(pod, { signal });
    const retryAt = monotonic(clock) + (answer?.kind === 'held' ? (answer.retryAfterMs ?? RETRY_MS) : RETRY_MS);
    if (answer?.kind === 'held') attempts.set(pod.uid, { retryAt, why: answer.why });
    else if (answer?.kind === 'refused') attempts.set(pod.uid, { retryAt, why: answer.why, isFinal: true });
    else attempts.set(pod.uid, { retryAt });
  } catch (reason) {
    signal.throwIfAborted();
    attempts.set(pod.uid, { retryAt: monotonic(clock) + RETRY_MS, why: messageOf(reason) });
  }
}

function onlyLacksKubelet(
  { uid, finalizers, graceMs }: PlacedPod,
  attempts: ReadonlyMap<string, Attempt>,
  now: number,
): boolean {
  return finalizers.length === 0 && now - (attempts.get(uid)?.terminatingSince ?? Infinity) >= graceMs;
}

/** Throws if all remaining pods are stuck, so that waiting is pointless. */
function throwIfStuck(
  node: string,
  leaving: readonly PlacedPod[],
  attempts: ReadonlyMap<string, Attempt>,
  now: number,
): void {
  const isStuck = ({ uid, endsBy, graceMs }: PlacedPod): boolean => {
    const { isFinal, terminatingSince = now } = attempts.get(uid) ?? {};
    return endsBy === undefined ? isFinal === true : now - terminatingSince >= graceMs + STUCK_MS;
  };
  if (leaving.every(isStuck))
    throw stuckError(
      node,
      leaving.map((pod) => obstacleOf(pod, attempts)),
      STUCK_TERMINATING_HINT,
    );
}

function obstacleOf(pod: PlacedPod, attempts: ReadonlyMap<string, Attempt>): string {
  const name = podName(pod);
  if (pod.endsBy === undefined) return `${name}: ${attempts.get(pod.uid)?.why ?? 'it was not evicted yet'}`;
  const holds =
    pod.finalizers.length === 0 ? 'the kubelet has not stopped it' : `finalizer ${pod.finalizers.join(', ')}`;
  return `${name} is stuck terminating: ${holds}`;
}

function obstaclesOf(listing: PodListing, attempts: ReadonlyMap<string, Attempt>): readonly string[] {
  return listing.kind === 'unread' ? [listing.why] : listing.leaving.map((pod) => obstacleOf(pod, attempts));
}

function maxGracePeriodMs(listing: PodListing): number {
  const stopping = listing.kind === 'unread' ? [] : listing.leaving.filter(({ endsBy }) => endsBy !== undefined);
  return Math.max(0, ...stopping.map(({ graceMs }) => graceMs));
}

const MAX_LISTED = 5;

const BLOCKED_EVICTION_HINT = 'Bring the missing replicas back or change the PodDisruptionBudget, then run this again.';
const STUCK_TERMINATING_HINT =
  'A finalizer is removed by its controller; `kubectl describe pod` shows details. Then run this again.';

/** The hint for blocked evictions. A budget that an operator such as Longhorn manages gets its own hint, since it should not be edited by hand. */
function blockedEvictionHint(listing: PodListing): string {
  const blockedPods = listing.kind === 'unread' ? [] : listing.leaving.filter(({ endsBy }) => endsBy === undefined);
  const hints = blockedPods.map(({ labels }) => operatorOf(labels)?.hint);
  // If other pods are blocked too, the operator may just be waiting for them.
  if (hints.length === 0 || hints.includes(undefined)) return BLOCKED_EVICTION_HINT;
  return `${[...new Set(hints)].join(' ')} Then run this again.`;
}

function stuckError(node: string, obstacles: readonly string[], hint: string): IchorError {
  const more = obstacles.length > MAX_LISTED ? ` (and ${obstacles.length - MAX_LISTED} more)` : '';
  return new IchorError('failed', `${node} cannot be drained: ${obstacles.slice(0, MAX_LISTED).join('; ')}${more}`, {
    hint: `The node was not taken down. ${hint}`,
  });
}

function firstBlocked(leaving: readonly PlacedPod[], attempts: ReadonlyMap<string, Attempt>): PlacedPod | undefined {
  return leaving.find((pod) => pod.endsBy === undefined && attempts.get(pod.uid)?.why !== undefined);
}

function progressText(node: string, leaving: readonly PlacedPod[], attempts: ReadonlyMap<string, Attempt>): string {
  const blockedPod = firstBlocked(leaving, attempts);
  const text = blockedPod === undefined ? '' : `; ${obstacleOf(blockedPod, attempts)}`;
  return `${node}: evicting ${counted(leaving.length, 'pod')}${text}`;
}
