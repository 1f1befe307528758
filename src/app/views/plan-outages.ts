/** How long a plan takes its nodes down, and the words for the consent that this needs on the only control plane. */
import { roughDuration } from '../../base/duration.ts';
import { groupBy } from '../../base/node-names.ts';
import {
  isDisruption,
  onlyControlPlaneLoss,
  outcomeOf,
  traitsOf,
  type Consent,
  type Step,
} from '../../lifecycle/core/index.ts';
import type { PlanViewInput } from './plan-view-input.ts';
import { laterStages } from './plan-stages.ts';
import { counted } from '../../base/plural.ts';

type Input = Pick<PlanViewInput, 'plan' | 'cluster' | 'observation'>;

/** The steps that take their node down, and do not word that themselves. */
export function downSteps({ plan, observation }: Input): readonly Step[] {
  return plan.steps.filter((step) => isDisruption(step, observation) && outcomeOf(step).unavailable === undefined);
}

/** The estimated downtime of each node that goes down. It is infinite for a node that leaves, and that the plan does not add again. */
export function downtimes(input: Input): readonly { readonly node: string; readonly ms: number }[] {
  const returnMs = (node: string): number =>
    input.plan.steps.find((step) => step.node === node && outcomeOf(step).change === 'add')?.estimateMs ?? Infinity;

  return [...groupBy(downSteps(input), ({ node = '' }) => node)].map(([node, steps]) => ({
    node,
    ms:
      steps.reduce((sum, step) => sum + step.estimateMs, 0) +
      (steps.some((step) => traitsOf(step).leavesCluster) ? returnMs(node) : 0),
  }));
}

/** True for the consent to take the only control plane down. */
export function isApiOutage({ node, loss }: Consent): boolean {
  return node !== undefined && loss === onlyControlPlaneLoss(node);
}

/** The consent's loss. The outage of the only control plane gets its duration, since the plan then does not list it as well. */
export function lossText(input: Input, consent: Consent): string {
  if (!isApiOutage(consent)) return consent.loss;

  const { node } = consent;
  const ms = downtimes(input).find((one) => one.node === node)?.ms;
  if (ms === undefined && consent.action === 'interrupt')
    return `${node} is the only control plane, so the Kubernetes API goes down if the change interrupts it`;

  const later = laterStages(input).filter(({ part }) => part === 'talos').length;
  const each = later === 0 ? '' : `, and again for ${counted(later, 'later upgrade')} of Talos`;
  const time = ms === Infinity ? 'until it is reinstalled' : ms ? `for about ${roughDuration(ms)}` : 'until it is back';

  return isOnlyNode(input)
    ? `${node} is the only node, so the cluster is down ${time}${each}`
    : `${node} is the only control plane, so the Kubernetes API is down ${time}${each}`;
}

export function isOnlyNode({ cluster, observation }: Input): boolean {
  return cluster.nodes.length === 1 && (observation.others ?? []).length === 0;
}
