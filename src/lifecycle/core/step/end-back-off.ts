/**
 * Gets the controllers going after their API server is back. They crash while it is down, and the kubelet then pauses for up to five minutes before
 * it starts them again. It keeps those pauses only in memory, and its restart stops no pod.
 */
import type { Report } from '../../../base/report.ts';
import { monotonicTime, nodeIn } from '../../../observe/facts/observation.ts';
import { openNode } from './change-node.ts';
import { markOfNeeds } from './components.ts';
import type { StepTools } from './step-context.ts';
import type { WhileWaiting } from './step-kind.ts';
import { laggingComponents } from '../../../observe/facts/not-in-effect.ts';

const CONTROLLERS = ['kube-controller-manager', 'kube-scheduler'];
/** A pause that is about to end is left alone. */
const PATIENCE_MS = 5_000;

/** Restarts the kubelet at most once. A failed call fails no step, since the pause ends anyway. */
export function endBackOff(name: string, { reach }: Pick<StepTools, 'reach'>, report: Report): WhileWaiting {
  let since: number | undefined;
  let hasRestarted = false;

  return async (observation, signal) => {
    const seen = nodeIn(observation, name);
    if (seen === undefined || hasRestarted) return undefined;

    const paused = laggingComponents(seen).flatMap(({ part, isPaused }) =>
      isPaused && CONTROLLERS.includes(part) && markOfNeeds(seen, part) !== undefined ? part : [],
    );
    since = paused.length === 0 ? undefined : (since ?? monotonicTime(observation));
    if (since === undefined || monotonicTime(observation) - since < PATIENCE_MS) return undefined;

    hasRestarted = true;
    try {
      const node = await openNode(name, { reach, signal });
      await node?.session.serviceRestart('kubelet', node.options);
      if (node !== undefined)
        report(`restarted the kubelet, so that it starts ${paused.join(' and ')} without a pause`);
    } catch {
      signal.throwIfAborted();
    }

    return undefined;
  };
}
