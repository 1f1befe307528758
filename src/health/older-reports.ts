/**
 * The reader of a doctor's report: it gives the reports of every release today's fields. Those of Ichor 0.3 and 0.4 have some facts only in
 * sentences, whose wording can no longer change. Data that has the fields passes unchanged.
 */
import { isStackTrace } from '../observe/symptoms/fatal-line.ts';
import type { NodeProblem } from '../observe/symptoms/problem.ts';
import { withFatalLine } from '../observe/symptoms/services.ts';
import type { Finding } from '../spec/finding.ts';
import type { ClientFailure, Condition } from './condition.ts';
import type { Evidence, NodeEvidence } from './evidence.ts';
import { CHEAP_SOURCES, type Source } from './sources.ts';

/** What the releases read whose reports list no sources. */
const UNLISTED_SOURCES: readonly Source[] = [...CHEAP_SOURCES, 'logs', 'connections', 'pods'];

const UNRECORDED_CONFIG = { vips: [], nameServers: [] };

export type StoredEvidence = Omit<Evidence, 'sources'> & Partial<Pick<Evidence, 'sources'>>;

export function upgradeEvidence(evidence: StoredEvidence): Evidence {
  const { nodes, conditions, findings, unread, kubernetes } = evidence;
  const why = kubernetes ? undefined : unread.find((line) => line.startsWith('Kubernetes: '));

  return {
    whyNoKubernetes: why?.replace('Kubernetes: ', ''),
    sources: UNLISTED_SOURCES,
    ...evidence,
    nodes: nodes.map((node) => ({
      ...node,
      config: node.config && { ...UNRECORDED_CONFIG, ...node.config },
      problems: node.problems?.map((problem) => upgradeProblem(problem, node)),
    })),
    conditions: conditions.map(upgradeCondition).map(withUnsyncedObjects),
    findings: findings.map(upgradeFinding),
  };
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
