/** Runs the rules, and makes the one list of a cluster's results. Only this module decides that a rule's result is unknown. Pure. */
import { memoizeByObject } from '../base/once.ts';
import type { Condition } from './condition.ts';
import type { Cause } from './diagnose.ts';
import type { Evidence, NodeEvidence } from './evidence.ts';
import { API_DOWN, commonEvidence, isExamined, titleOfNeed, valuesOf, whyUnread, type Need } from './needs.ts';
import { NODE_DOWN, resultsOfChecks, type HealthResult } from './results.ts';
import { matcherOf, type Detection, type Rule } from './rule.ts';
import { RULES } from './rules/all.ts';
import { isUp } from './search.ts';
import { rulesWithoutFile } from './without-file/rules.ts';
import { isNotPermitted, NOT_PERMITTED } from '../base/not-permitted.ts';
import { RULES_OF_ADMIN } from './without-file/admin-rules.ts';

export interface Judged {
  readonly evidence: Evidence;
  readonly causes: readonly Cause[];
}

/** The rules whose sources this view has read. */
export function applicableRules(evidence: Evidence, rules: readonly Rule[]): readonly Rule[] {
  return (evidence.accessFlags === undefined ? rules : rulesWithoutFile(rules)).filter(
    ({ reads, needs = [] }) =>
      reads?.every((source) => evidence.sources.includes(source)) && needs.every((need) => isExamined(need, evidence)),
  );
}

const commonEvidenceOf = memoizeByObject(commonEvidence);

/** The faults that the rule finds. It does not run if one of its `needs` is unread, and it sees no fact that it has not declared. */
export function detectionsOf(rule: Rule, evidence: Evidence): readonly Detection[] {
  const { needs = [], uses = [], find } = rule;
  if (find === undefined || needs.some((need) => whyUnread(need, evidence) !== undefined)) return [];

  return find({ ...commonEvidenceOf(evidence), ...valuesOf([...needs, ...uses], evidence) }, matcherOf(rule));
}

/** A node that is yet to be installed has no result, and neither has a rule whose sources this view leaves out. */
export function resultsOf({ evidence, causes }: Judged, rules: readonly Rule[] = RULES): readonly HealthResult[] {
  const nodes = evidence.nodes.filter(({ name }) => evidence.pending?.newNodes.includes(name) !== true);
  const failures = Map.groupBy(causes.flatMap(failuresOf), ({ id }) => id);

  return [
    ...checkResults(evidence.conditions, nodes),
    ...applicableRules(evidence, rules).flatMap((rule) => {
      const others = [...(failures.get(rule.id) ?? []), ...unknownsOf(rule, evidence, nodes)];

      return others.length > 0 ? others : { id: rule.id, state: 'good' as const };
    }),
  ];
}

/** A check that has failed without naming one of these nodes has failed for the cluster. */
function checkResults(conditions: readonly Condition[], nodes: readonly NodeEvidence[]): readonly HealthResult[] {
  const named = nodes.map(({ name, isControlPlane, facts }) => ({
    name,
    isControlPlane,
    registeredAs: facts.kubernetesNode?.name,
  }));
  const results = resultsOfChecks(conditions, named);
  const failed = new Set(results.filter(({ state }) => state === 'failed').map(({ id }) => id));
  const unplaced = conditions.filter(
    ({ name, state, isUnread }) => state === 'failed' && !isUnread && !failed.has(name),
  );

  return [...results, ...unplaced.map(({ name: id, message: why }) => ({ id, state: 'failed' as const, why }))];
}

/** A fault that another one explains is still a fault, and has the severity of its cause. */
function failuresOf(cause: Cause): readonly HealthResult[] {
  const state = cause.severity === 'error' ? 'failed' : 'warning';

  return [cause, ...cause.consequences].flatMap(({ rule: id, nodes, subject, message: why }) =>
    (nodes.length === 0 ? [undefined] : nodes).map((node) => ({ id, node, subject, state, why })),
  );
}

const WITHOUT_NODES = 'the Nodes, which all other Kubernetes checks need';

interface Gap {
  readonly node?: string;
  readonly what?: string;
  readonly why: string;
  readonly hasRun?: boolean;
}

function unknownsOf(rule: Rule, evidence: Evidence, nodes: readonly NodeEvidence[]): readonly HealthResult[] {
  const { id, reads = [], needs = [], uses = [], severity, fails } = rule;
  const isAdvisory = severity === 'warning' && fails === undefined;

  // Backups are read outside the cluster. Any other rule may look at each node, and at its Node.
  const looksAtNodes = reads.some((source) => source !== 'upkeep');
  const gaps = [
    ...needs.map((need) => gapOf(need, evidence)),
    ...uses.map((need) => asPartial(gapOf(need, evidence))),
    ...(looksAtNodes
      ? [asPartial(gapOf('nodeObjects', evidence)), ...nodes.map((node) => asPartial(gapOn(node, rule)))]
      : []),
    evidence.isTalosReader && RULES_OF_ADMIN.has(id) ? { why: NOT_PERMITTED, hasRun: true } : undefined,
  ];

  return gaps.flatMap((gap) => (gap === undefined ? [] : { id, state: 'unknown', isAdvisory, ...gap }));
}

/** For a fact that the rule can do without. A failed read may hide what an earlier poll has found, but a missing right never showed it. */
function asPartial(gap: Gap | undefined): Gap | undefined {
  return gap !== undefined && isNotPermitted(gap.why) ? { ...gap, hasRun: true } : gap;
}

/** While the whole API is down, a check reports that, so the single reads are not named. */
function gapOf(need: Need, evidence: Evidence): Gap | undefined {
  const why = whyUnread(need, evidence);
  if (why === undefined) return undefined;

  if (evidence.kubernetes !== undefined) return { what: titleOfNeed(need), why };

  const { nodeObjects: whyNoNodes = '' } = evidence.unreadFacts ?? {};
  return isNotPermitted(whyNoNodes) ? { what: WITHOUT_NODES, why: whyNoNodes } : { why: API_DOWN };
}

function gapOn(node: NodeEvidence, { needsEtcdSize, vitals = [] }: Rule): Gap | undefined {
  if (!isUp(node)) return { node: node.name, why: NODE_DOWN };

  const whyNoVital = vitals.map((name) => node.vitals?.unread?.[name]).find(Boolean);
  if (whyNoVital !== undefined) return { node: node.name, why: whyNoVital };

  const lacksSize = needsEtcdSize === true && node.isControlPlane && node.etcd === undefined;

  return lacksSize ? { node: node.name, why: `etcd on ${node.name} does not report its size` } : undefined;
}
