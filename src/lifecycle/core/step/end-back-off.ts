/**
 * Gets the controllers going after their API server is back. They crash while it is down, and the kubelet then pauses for up to five minutes before
 * it starts them again. It keeps those pauses only in memory, and its restart stops no pod.
 */
import type { Report } from '../../../base/report.ts';
import { monotonicTime, nodeIn, type NodeObservation } from '../../../observe/facts/observation.ts';
import { openNode } from './change-node.ts';
import { markOfNeeds } from './components.ts';
import type { StepTools } from './step-context.ts';
import type { WhileWaiting } from './step-kind.ts';
import { laggingComponents, missingStaticPods } from '../../../observe/facts/not-in-effect.ts';

const CONTROLLERS = ['kube-controller-manager', 'kube-scheduler'];
/** A pause that is about to end is left alone. */
const PATIENCE_MS = 5_000;

/** Talos asks a new kubelet for its pods only every 15 seconds, so this covers two reports. */
const MISSING_PATIENCE_MS = 35_000;

/**
 * Restarts the kubelet at most once. A failed call fails no step.
 *
 * With `revivesPods`, a static pod that stays missing is a reason too. A kubelet admits its pods once, by the capacity that the Node reports,
 * and after a revert that may still be the capacity of the broken config.
 */
export function endBackOff(
  name: string,
  { reach }: Pick<StepTools, 'reach'>,
  report: Report,
  { revivesPods = false } = {},
): WhileWaiting {
  let firstSeen = new Map<string, number>();
  let hasRestarted = false;

  return async (observation, signal) => {
    const seen = nodeIn(observation, name);
    if (seen === undefined || hasRestarted) return undefined;

    const now = monotonicTime(observation);
    const stalled = stalledPods(seen, revivesPods);
    firstSeen = new Map(stalled.map(({ key }) => [key, firstSeen.get(key) ?? now]));
    const overdue = stalled.filter(({ key, patienceMs }) => now - (firstSeen.get(key) ?? now) >= patienceMs);
    if (overdue.length === 0) return undefined;

    hasRestarted = true;
    try {
      const node = await openNode(name, { reach, signal });
      await node?.session.serviceRestart('kubelet', node.options);
      if (node !== undefined)
        report(
          `restarted the kubelet to start ${stalled.map(({ pod }) => pod).join(' and ')} without a back-off delay`,
        );
    } catch {
      signal.throwIfAborted();
    }

    return undefined;
  };
}

interface StalledPod {
  readonly pod: string;
  /** Changes when the pod's state does, or when something that it needs restarts. */
  readonly key: string;
  readonly patienceMs: number;
}

/** Returns the pods that wait only for the kubelet. */
function stalledPods(node: NodeObservation, includesMissing: boolean): readonly StalledPod[] {
  const lagging = laggingComponents(node);
  const missing = includesMissing ? missingStaticPods(lagging) : [];

  return lagging.flatMap(({ part: pod, isPaused }) => {
    const needs = markOfNeeds(node, pod);
    if (needs === undefined) return [];
    if (missing.includes(pod)) return { pod, key: `${pod} missing ${needs}`, patienceMs: MISSING_PATIENCE_MS };

    return isPaused && CONTROLLERS.includes(pod) ? { pod, key: `${pod} paused ${needs}`, patienceMs: PATIENCE_MS } : [];
  });
}
