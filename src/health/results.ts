/** Turns what was read of a cluster into results that can be compared: each is good, failed or unknown. Pure. */
import type { Condition } from './condition.ts';

export type HealthResult = {
  /** The name of the check, or the id of the rule. */
  readonly id: string;
  /** The node's name in the cluster file. Absent for a result of the whole cluster. */
  readonly node?: string;
  /** What it is about, if a rule judges several things: a certificate, or an object. */
  readonly subject?: string;
} & ({ readonly state: 'good' } | { readonly state: 'failed' | 'unknown'; readonly why: string });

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
    if (scope === undefined) return resultOfCluster(condition);

    return nodes
      .filter(({ isControlPlane }) => isControlPlane || scope === 'all')
      .flatMap((node) => resultOfNode(condition, node, silent.includes(node.name)));
  });
}

export function resultKey({ id, node = '' }: Pick<HealthResult, 'id' | 'node'>): string {
  return `${id}/${node}`;
}

function resultOfCluster({ name: id, state, message: why, isUnread }: Condition): readonly HealthResult[] {
  if (state === 'succeeded') return [{ id, state: 'good' }];
  if (state === 'running' || isUnread === true) return [{ id, state: 'unknown', why }];

  return state === 'failed' ? [{ id, state: 'failed', why }] : [];
}

function resultOfNode(condition: Condition, node: ResultNode, isSilent: boolean): readonly HealthResult[] {
  const { name: id, state, message, evidence, nodes: failing = [], unreadNodes = [] } = condition;
  const about = { id, node: node.name };
  const line = evidence.find((text) => [node.name, node.registeredAs].some((name) => text.startsWith(`${name}: `)));
  const why = line?.slice(line.indexOf(': ') + 2) ?? message;

  if (id === 'talos-api') return [isSilent ? { ...about, state: 'failed', why } : { ...about, state: 'good' }];
  if (isSilent) return [{ ...about, state: 'unknown', why: 'the node does not answer' }];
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
