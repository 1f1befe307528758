/** The stages of an upgrade that follow a plan's steps. Approving the plan approves them too. */
import { tagOf } from '../../catalog/version.ts';
import { ESTIMATES_MS, traitsOf, type Plan } from '../../lifecycle/core/index.ts';
import type { PlanViewInput } from './plan-view-input.ts';

export type Stage = NonNullable<Plan['path']>[number];

export function laterStages({ plan, cluster }: Pick<PlanViewInput, 'plan' | 'cluster'>): readonly Stage[] {
  const { steps, findings, path } = plan;
  if (steps.length > 0 && findings.some(({ rule }) => rule === 'kubernetes-upgrade-follows'))
    return path ?? [{ part: 'kubernetes', version: tagOf(cluster.kubernetes) }];
  return beginsPath(plan) ? (path?.slice(1) ?? []) : [];
}

/** True if the plan's steps are the first of several stages. */
export function beginsPath({ steps, path }: Plan): boolean {
  return path !== undefined && steps.some((step) => traitsOf(step).setsVersion !== undefined);
}

export function stageName({ part, version }: Stage): string {
  return `${part === 'talos' ? 'Talos' : 'Kubernetes'} ${version}`;
}

/** The time of the plan and of its later stages. A stage takes as long as the first one if that upgrades the same product. */
export function totalEstimateMs(input: Pick<PlanViewInput, 'plan' | 'cluster'>): number {
  const { plan, cluster } = input;
  const first = beginsPath(plan) ? plan.path?.[0]?.part : undefined;
  return laterStages(input).reduce(
    (sum, { part }) => sum + (part === first ? plan.estimateMs : stageMs(part, cluster)),
    plan.estimateMs,
  );
}

/** Counts one node at a time. */
function stageMs(part: Stage['part'], { nodes }: PlanViewInput['cluster']): number {
  const { upgradeMetal, upgradeVirtual, restart, pullKubernetes, installAddon } = ESTIMATES_MS;
  return nodes.reduce(
    (sum, { role, proxmox }) => {
      if (part === 'talos') return sum + (proxmox === undefined ? upgradeMetal : upgradeVirtual);
      return sum + (role === 'controlplane' ? 3 : 1) * restart;
    },
    part === 'talos' ? 0 : pullKubernetes + installAddon,
  );
}
