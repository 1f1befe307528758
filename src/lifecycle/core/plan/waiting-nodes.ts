/** Handles `--node` in a multi-stage upgrade: the next stage begins only when all nodes, selected or not, have finished the current one. */
import { IchorError } from '../../../base/errors.ts';
import { compareVersions } from '../../../catalog/version.ts';
import { isVoter } from '../../../observe/facts/node-state.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { waveOf } from '../../../observe/facts/waves.ts';
import { isKubernetesImage } from '../../../observe/machine-config/kubernetes-images.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import type { Cluster } from '../../../spec/model.ts';
import type { NodeDifference, PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import { subplanForNodes, type Plan } from './plan.ts';
import { NOTHING_CHANGED } from '../../../base/no-change.ts';

/** Restricts the plan to these nodes. A node that must wait for unselected nodes is listed under `differences`. */
export function planForNodes(whole: Plan, names: ReadonlySet<string>, { cluster, observation }: PlanInput): Plan {
  refusePartialOutage(whole, names);
  const findings = whole.findings.map((finding) =>
    isUnrelatedDiskError(finding, names, { cluster, observation })
      ? { ...finding, severity: 'warning' as const }
      : finding,
  );
  const subplan = subplanForNodes({ ...whole, findings }, names);
  const plan = withWaveWarning(
    withCanaryWarning(withoutEtcdWarning(subplan, whole), whole, cluster.limits.canary),
    whole,
    cluster,
  );
  const behind = whole.steps
    .filter((step) => traitsOf(step).upgrades !== undefined)
    .flatMap(({ node = '' }) => (names.has(node) ? [] : node));
  if (whole.path === undefined || behind.length === 0 || plan.steps.length > 0) return plan;

  const why = `the next stage begins when this one is done on ${[...new Set(behind)].join(', ')}. Run the command without --node`;
  const waiting = cluster.nodes.flatMap(({ name, talos: to }): readonly NodeDifference[] => {
    const seen = names.has(name) ? nodeIn(observation, name) : undefined;
    const from = seen && valueOf(seen.facts.talos);
    if (seen === undefined || from === undefined) return [];
    if (compareVersions(from, to) !== 0)
      return [{ node: name, why, differences: [{ document: 'image', path: 'talos', change: 'changed', from, to }] }];

    // The full plan omits these image differences, since a later stage of the same run resolves them.
    const images = valueOf(seen.facts.config)?.differences.filter(isKubernetesImage) ?? [];
    const isListed = plan.differences.some(
      ({ node, differences }) => node === name && differences.some(isKubernetesImage),
    );

    return images.length === 0 || isListed ? [] : [{ node: name, why, differences: images }];
  });
  const others = plan.differences.map((difference) =>
    difference.differences.every(isKubernetesImage) ? { ...difference, why } : difference,
  );

  return { ...plan, differences: [...waiting, ...others] };
}

function refusePartialOutage({ steps }: Plan, names: ReadonlySet<string>): void {
  const needed = steps.flatMap((step) => (traitsOf(step).continuesOutage === true ? (step.node ?? []) : []));
  const omitted = [...new Set(needed)].filter((node) => !names.has(node));
  if (omitted.length === 0) return;

  throw new IchorError(
    'refused',
    `the plan changes the network of all pods, and cannot leave out ${omitted.join(', ')}`,
    {
      hint: `${NOTHING_CHANGED} Run it without \`--node\`.`,
    },
  );
}

/** Returns true for a disk error on an unselected node, which should not fail the run. The result is false if etcd may be waiting for that node. */
function isUnrelatedDiskError(
  { severity, rule, node }: Plan['findings'][number],
  names: ReadonlySet<string>,
  { cluster, observation }: Pick<PlanInput, 'cluster' | 'observation'>,
): boolean {
  if (severity !== 'error' || node === undefined || names.has(node) || !DISK_RULE.test(rule)) return false;
  return cluster.nodes.some(({ name, role }) => name === node && role === 'worker') || observation.nodes.some(isVoter);
}

const DISK_RULE = /^(volumes?|install-disk|disk|encryption|ephemeral)-|^already-installed$/;

/** Drops the etcd warning unless all control planes are upgraded, since only then does etcd's version change. */
function withoutEtcdWarning(plan: Plan, whole: Plan): Plan {
  const planesIn = ({ steps }: Plan): number =>
    steps.filter((step) => traitsOf(step).upgrades === 'control-plane').length;
  if (planesIn(plan) === planesIn(whole)) return plan;
  return { ...plan, findings: plan.findings.filter(({ rule }) => rule !== 'etcd-no-way-back') };
}

function withCanaryWarning(plan: Plan, whole: Plan, canary: string | undefined): Plan {
  const kindsOf = ({ steps }: Plan, isOf: (node: string) => boolean): readonly string[] =>
    steps.flatMap(({ kind, node }) => (node !== undefined && isOf(node) ? kind : []));
  const due = kindsOf(whole, (node) => node === canary);
  const isPassed = kindsOf(plan, (node) => node !== canary).some((kind) => due.includes(kind));
  if (!isPassed || plan.steps.some(({ node }) => node === canary)) return plan;

  const message = `the canary ${canary} does not have this change yet, and --node changes the selected nodes first`;
  return { ...plan, findings: [...plan.findings, { ...byRule('canary-passed'), message }] };
}

function withWaveWarning(plan: Plan, whole: Plan, cluster: Cluster): Plan {
  const changing = ({ steps }: Plan): readonly string[] =>
    steps.flatMap(({ node, impact }) =>
      node === undefined || ['none', 'live'].includes(impact) || node === cluster.limits.canary ? [] : node,
    );
  const selected = changing(plan);
  const last = Math.max(...selected.map((node) => waveOf(cluster, node)));
  const unready = whole.steps.filter((step) => traitsOf(step).milestone === 'joins').map(({ node = '' }) => node);
  const isPassed = (node: string): boolean => !selected.includes(node) && waveOf(cluster, node) < last;
  const passed = new Set([...changing(whole), ...unready].filter(isPassed));
  if (passed.size === 0) return plan;

  const message = `--node changes the selected nodes before ${[...passed].join(', ')}, which ignores the order of the waves`;
  return { ...plan, findings: [...plan.findings, { ...byRule('wave-passed'), message }] };
}
