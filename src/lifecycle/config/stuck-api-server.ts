/** Restarts a kubelet that does not start a corrected API server, whether a plan finds it so or a wait. That restart stops no pod. */
import { messageOf } from '../../base/errors.ts';
import { hasStuckKubelet } from '../../observe/facts/not-in-effect.ts';
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { openNode } from '../core/step/change-node.ts';
import type { Draft } from '../core/step/draft.ts';
import { ESTIMATES_MS } from '../core/step/estimates.ts';
import type { Report } from '../../base/report.ts';
import type { StepTools } from '../core/step/step-context.ts';
import { traitsOf, type WhileWaiting } from '../core/step/step-kind.ts';
import { restartService } from './steps/restart-service.ts';

/** For a correction that an earlier run, or a person, has sent. A step that sends the node another config restarts the kubelet while it waits. */
export function planStuckKubelets(draft: Draft): void {
  for (const { node, facts } of draft.input.observation.nodes) {
    if (!hasStuckKubelet(valueOf(facts.notInEffect)) || draft.barred.has(node)) continue;
    if (draft.steps.some((step) => step.node === node && traitsOf(step).repairs === true)) continue;

    restartService.add(draft, {
      node,
      item: 'kubelet',
      args: { settings: ['the corrected API server'], mends: true },
      because: 'its kubelet does not replace the API server pod until it has reached an API server',
      impact: 'restart',
      waitingFor: 'the new kubelet',
      estimateMs: ESTIMATES_MS.restartApiServer,
    });
  }
}

/** A failed call fails no step. It is reported once, and repeated at the next poll. */
export function restartStuckKubelet(name: string, { reach }: Pick<StepTools, 'reach'>, report: Report): WhileWaiting {
  let hasFailed = false;

  return async (observation, signal) => {
    const seen = nodeIn(observation, name);
    if (seen === undefined || !hasStuckKubelet(valueOf(seen.facts.notInEffect))) return undefined;

    try {
      const node = await openNode(name, { reach, signal });
      if (node === undefined) return undefined;

      await node.session.serviceRestart('kubelet', node.options);
      report('restarted the kubelet so that it replaces the API server pod', 'notice');
    } catch (reason) {
      signal.throwIfAborted();
      if (!hasFailed)
        report(`the kubelet must restart to replace the API server, which failed: ${messageOf(reason)}`, 'notice');
      hasFailed = true;
    }

    return undefined;
  };
}
