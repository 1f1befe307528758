/**
 * The reader of a doctor's report: it gives the reports of every release today's fields. Those of Ichor 0.3 and 0.4 have some facts only in
 * sentences, whose wording can no longer change. Data that has the fields passes unchanged.
 */
import { isStackTrace } from '../observe/symptoms/fatal-line.ts';
import type { NodeProblem } from '../observe/symptoms/problem.ts';
import { withFatalLine } from '../observe/symptoms/services.ts';
import type { Finding } from '../spec/finding.ts';
import type { ClientFailure, Condition } from './condition.ts';
import type { Evidence, KubernetesEvidence, NodeEvidence } from './evidence.ts';
import { keyOf, type Need } from './needs.ts';
import { CHEAP_SOURCES, type Source } from './sources.ts';
import { DISRUPTION_BUDGETS } from '../kubernetes/kinds/workloads.ts';

/** What the releases read whose reports list no sources. */
const UNLISTED_SOURCES: readonly Source[] = [...CHEAP_SOURCES, 'logs', 'connections', 'pods'];

const UNRECORDED_CONFIG = { vips: [], nameServers: [] };

/** Up to 0.9, a report had only the names of the PodDisruptionBudgets that allow no eviction. */
type StoredKubernetes = KubernetesEvidence & { readonly tightBudgets?: readonly string[] };

export interface StoredEvidence extends Omit<Evidence, 'sources'>, Partial<Pick<Evidence, 'sources'>> {
  readonly kubernetes?: StoredKubernetes;
}

/** Up to 0.9, only a line of `unread` showed that a fact was missing. These are the words that began it. */
const UNREAD_LINES: Readonly<Record<string, readonly Need[]>> = {
  "Talos' manifests": ['missingObjects'],
  'Kubernetes: Nodes': ['nodeObjects', 'outOfService', 'heldPods', 'failedTests', 'olderFailedTests'],
  'Kubernetes: deployments': ['workloads'],
  'Kubernetes: daemonsets': ['workloads', 'ciliumReplacesKubeProxy', 'ciliumBypassesHost'],
  'Kubernetes: workloads': ['unreadyWorkloads', 'ownDns', 'whyNoDns'],
  'Kubernetes: storage': ['storage'],
  'Kubernetes: the last pod test': ['failedTests', 'olderFailedTests'],
  'Kubernetes: pods': ['pods'],
  'Kubernetes: events': ['events'],
  'Kubernetes: Services and webhooks': ['services', 'webhooks'],
  'Kubernetes: admission': ['refusals'],
  'Kubernetes: Leases': ['leases', 'settledMs'],
};

export function upgradeEvidence(evidence: StoredEvidence): Evidence {
  const { nodes, conditions, findings, unread, kubernetes } = evidence;
  const why = kubernetes ? undefined : unread.find((line) => line.startsWith('Kubernetes: '));

  return {
    whyNoKubernetes: why?.replace('Kubernetes: ', ''),
    sources: UNLISTED_SOURCES,
    unreadFacts: unreadFactsOf(evidence),
    ...evidence,
    kubernetes: kubernetes && withBudgets(kubernetes),
    nodes: nodes.map((node) => ({
      ...node,
      config: node.config && { ...UNRECORDED_CONFIG, ...node.config },
      problems: node.problems?.map((problem) => upgradeProblem(problem, node)),
    })),
    conditions: conditions.map(upgradeCondition).map(withUnsyncedObjects),
    findings: findings.map(upgradeFinding),
  };
}

function unreadFactsOf({ unread, kubernetes }: StoredEvidence): Evidence['unreadFacts'] {
  if (kubernetes?.tightBudgets === undefined) return undefined;

  const entries = Object.entries(UNREAD_LINES).flatMap(([start, needs]) => {
    const why = unread.find((line) => line.startsWith(`${start}: `))?.slice(start.length + 2);

    return why === undefined ? [] : needs.map((need) => [keyOf(need), why] as const);
  });

  return Object.fromEntries(entries);
}

function withBudgets({ tightBudgets, ...kubernetes }: StoredKubernetes): KubernetesEvidence {
  if (tightBudgets === undefined) return kubernetes;

  const budgets = tightBudgets.map((title) => {
    const [namespace, name = ''] = title.split('/');
    const identity = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { namespace, name } };

    return DISRUPTION_BUDGETS.parse({ ...identity, status: { expectedPods: 1, disruptionsAllowed: 0 } });
  });

  return { ...kubernetes, objects: { [keyOf(DISRUPTION_BUDGETS)]: budgets } };
}

function upgradeCondition(condition: Condition): Condition {
  if (condition.nodes !== undefined) return condition;

  const { name, state, message, evidence, hint } = condition;
  return {
    nodes: evidence.flatMap((line) => /^([^\s:]+): (?!OK$|Ready$)/.exec(line)?.[1] ?? []),
    isNotChecked: state === 'running' && /^(comes after: |0 of )/.test(message) ? true : undefined,
    explainedNodes:
      name === 'no-diagnostics' && hint !== undefined ? message.replace(/: .*/s, '').split(', ') : undefined,
    unmet: name === 'gitops' ? evidence.filter((line) => !line.endsWith(': in sync')) : undefined,
    failure: name === 'endpoint' ? failureIn(message) : undefined,
    ...condition,
  };
}

function withUnsyncedObjects(condition: Condition): Condition {
  if (condition.name !== 'gitops' || condition.unsynced !== undefined || !condition.unmet?.length) return condition;

  const unsynced = condition.unmet.map((line) => {
    const [object = '', ...why] = line.split(': ');
    return { object, state: 'failed' as const, why: why.join(': ') };
  });

  return { ...condition, unsynced };
}

function failureIn(message: string): ClientFailure | undefined {
  if (!message.includes('does not answer on')) return undefined;
  return message.includes('ECONNREFUSED') ? 'refused' : 'silent';
}

function upgradeProblem(problem: NodeProblem, { logs }: NodeEvidence): NodeProblem {
  const { kind, id, message, service = '' } = problem;
  // Up to 0.6, a crash was quoted by the end of its stack trace.
  if (kind === 'crash')
    return isStackTrace(message) ? withFatalLine(problem, logs?.[service]?.map(({ text }) => text) ?? []) : problem;
  if (id !== undefined || (kind !== 'etcd-alarm' && kind !== 'diagnostic')) return problem;

  const pattern = kind === 'etcd-alarm' ? /NOSPACE|CORRUPT/ : /^[^:]+/;
  return { ...problem, id: pattern.exec(message)?.[0] };
}

function upgradeFinding(finding: Finding): Finding {
  if (finding.rule !== 'manifest-deleted' || finding.subject !== undefined) return finding;
  return { ...finding, subject: finding.message.split(' ', 2).join(' ') };
}
