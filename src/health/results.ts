/** Turns the health checks into results that can be compared: each is good, failed or unknown. Pure. */
import type { Condition } from './condition.ts';
import { conditionLabel } from './condition-labels.ts';

export type HealthResult = {
  /** The name of the check, or the id of the rule. */
  readonly id: string;
  /** The node's name in the cluster file. Absent for a result of the whole cluster. */
  readonly node?: string;
  /** What it is about, if a rule judges several things: a certificate, or an object. */
  readonly subject?: string | undefined;
} & (
  | { readonly state: 'good' }
  /** Only a rule gives a `warning`: it has found a risk, or a fault that is normal during a boot or a run. */
  | { readonly state: 'failed' | 'warning'; readonly why: string }
  | {
      readonly state: 'unknown';
      readonly why: string;
      /** The data that a failed request should have returned. Absent if a node or the whole API is down. */
      readonly what?: string;
      /** The result could not fail `ichor status`. */
      readonly isAdvisory?: boolean;
      /** The rule has run and found nothing, but the credentials may not read all that it looks at. */
      readonly hasRun?: boolean;
    }
);

/** True if the result is as good as these credentials can show. An alert that the same rule has raised with them is then over. */
export function isClear(result: HealthResult): boolean {
  return result.state === 'good' || (result.state === 'unknown' && result.hasRun === true);
}

export const NODE_DOWN = 'the node does not answer';

/** A node by its name in the cluster file, and by that of its Node. */
export interface ResultNode {
  readonly name: string;
  readonly registeredAs: string | undefined;
  readonly isControlPlane: boolean;
}

/** The checks that judge each node by itself. All others judge the cluster. */
const NODE_CHECKS: Readonly<Record<string, 'all' | 'control-planes'>> = {
  'talos-api': 'all',
  'no-diagnostics': 'all',
  'kubelet-healthy': 'all',
  'boot-finished': 'all',
  'nodes-ready': 'all',
  'disk-pressure': 'all',
  'volumes-ready': 'all',
  'etcd-healthy': 'control-planes',
  'static-pods': 'control-planes',
};

/** A check that does not apply, or that waits for something outside Ichor, has no result. */
export function resultsOfChecks(
  conditions: readonly Condition[],
  nodes: readonly ResultNode[],
): readonly HealthResult[] {
  const silent = conditions.find(({ name }) => name === 'talos-api')?.nodes ?? [];

  return conditions.flatMap((condition) => {
    const scope = NODE_CHECKS[condition.name];
    if (scope === undefined) return condition.isUnread ? unreadResult(condition) : resultOfCluster(condition);

    return nodes
      .filter(({ isControlPlane }) => isControlPlane || scope === 'all')
      .flatMap((node) => resultOfNode(condition, node, silent.includes(node.name)));
  });
}

export function resultKey({ id, node = '' }: Pick<HealthResult, 'id' | 'node'>): string {
  return `${id}/${node}`;
}

function unreadResult(condition: Condition): HealthResult {
  const what = `the objects for the check "${conditionLabel(condition)}"`;

  return { id: condition.name, state: 'unknown', what, why: condition.message };
}

function resultOfCluster(condition: Condition): readonly HealthResult[] {
  const { name: id, state, message: why } = condition;
  if (state === 'succeeded') return [{ id, state: 'good' }];
  if (state === 'running') return [{ id, state: 'unknown', why }];

  return state === 'failed' ? [{ id, state: 'failed', why }] : [];
}

function resultOfNode(condition: Condition, node: ResultNode, isSilent: boolean): readonly HealthResult[] {
  const { name: id, state, message, reasons = {}, nodes: failing = [], unreadNodes = [] } = condition;
  const about = { id, node: node.name };
  const why = reasons[node.name] ?? reasons[node.registeredAs ?? ''] ?? message;

  if (id === 'talos-api') return [isSilent ? { ...about, state: 'failed', why } : { ...about, state: 'good' }];
  if (isSilent) return [{ ...about, state: 'unknown', why: NODE_DOWN }];
  if (condition.isUnread) return [{ ...unreadResult(condition), ...about }];
  if (state === 'skipped') return [];

  const isUnjudged = condition.isNotChecked === true || (state === 'failed' && failing.length === 0);
  if (isUnjudged || unreadNodes.includes(node.name)) return [{ ...about, state: 'unknown', why }];
  if (!failing.some((name) => name === node.name || name === node.registeredAs)) return [{ ...about, state: 'good' }];

  return state === 'waiting' ? [] : [{ ...about, state: 'failed', why }];
}

/** The checks that a machine config can fail. The pod test vouches for kube-proxy and CoreDNS, and applications are not Ichor's to judge. */
export const COMPARED_CHECKS: ReadonlySet<string> = new Set([
  'talos-api',
  'no-diagnostics',
  'kubelet-healthy',
  'etcd-healthy',
  'etcd-members',
  'kubernetes-api',
  'control-plane-components',
  'nodes-ready',
  'disk-pressure',
  'volumes-ready',
  'endpoint',
]);
