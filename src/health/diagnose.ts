/** Turns evidence into causes: runs every rule, groups consequences under their cause, and ranks the causes. Pure. */
import type { CureRequest, Evidence } from './evidence.ts';
import {
  COMPONENTS,
  isError,
  type FailureScope,
  type Rule,
  type Severity,
  type Problem,
  type RuleDetection,
} from './rule.ts';
import { isMessageOf, withOtherCauses } from './messages/match.ts';
import { RULES } from './rules/all.ts';
import { nodeNames } from '../base/node-names.ts';
import { diagnosedChecks, looksAt } from './check-subjects.ts';
import { resolveRemedies, type Remedy, type RemedyCommand } from './remedy.ts';
import { adviseByOrigin } from './origin/advice.ts';
import { differencesBeside } from './origin/differences.ts';
import { cureKey } from './origin/undo.ts';
import { MAY_BE_EDIT, mayBeEdit } from './possible-edits.ts';
import { isRepeatedFinding } from './rules/upkeep/plan-finding.ts';
import { withAccess } from './without-file/commands.ts';
import { crashLoopText } from '../observe/symptoms/problem.ts';
import { applicableRules, detectionsOf } from './judge.ts';

export interface Fault {
  readonly rule: string;
  /** The affected nodes. Empty for a fault of the whole cluster. */
  readonly nodes: readonly string[];
  readonly message: string;
  /** The affected check or certificate. */
  readonly subject?: string;
}

export interface Cause extends Fault {
  readonly severity: Severity;
  /** One sentence with the nodes and the main evidence. */
  readonly summary: string;
  /** Which commands fail because of this cause. Absent if the cause is only advisory. */
  readonly fails?: FailureScope;
  /** True if the fault often clears within seconds. */
  readonly mayPass?: true;
  /** When the fault began, if that is known. */
  readonly since?: number;
  /** The affected pods, if the rule is about pods. */
  readonly pods?: readonly string[];
  readonly why: string;
  readonly evidence: readonly string[];
  /** How the configs of its nodes differ from the cluster file. Only an error has them, and they need not be its cause. */
  readonly differences?: readonly string[];
  readonly remedy: string;
  /** The commands of a rule's remedy, in its order. Empty if it has none, or quotes the hint of a finding or check. */
  readonly commands?: readonly RemedyCommand[];
  readonly consequences: readonly Fault[];
}

const MAX_EVIDENCE_LINES = 6;

export interface DiagnosisOptions {
  /** Where a setting is suspected, the remedy leaves the other guesses to `ichor doctor --verbose`. */
  readonly isBrief?: boolean;
}

/** Returns errors before warnings, each in boot order. */
export function diagnose(
  evidence: Evidence,
  rules: readonly Rule[] = RULES,
  { isBrief = false }: DiagnosisOptions = {},
): readonly Cause[] {
  const roots = findRoots(evidence, rules);
  const problems = problemsAmong(roots);
  const advise = adviseByOrigin(problems, evidence, (request) => evidence.plannedCures?.[cureKey(request)], isBrief);
  const causes = problems.map((group) => {
    const following = [...roots].flatMap(([one, root]) => (one !== root && group.includes(root) ? one : []));
    const advice = new Map(remediesOf(group).map((remedy) => [remedy, advise(group, remedy)]));
    const differences = differencesBeside(group, evidence);
    return { ...causeOf(group, following, advice, evidence), ...(differences.length > 0 && { differences }) };
  });
  const diagnosed = diagnosedChecks(causes, evidence.conditions);
  const { leaderless = [] } = evidence.kubernetes ?? {};

  // Beside a fault, a difference from the file may be the hand edit that caused it.
  const hasFault = causes.some(({ severity }) => severity === 'error');
  return causes
    .filter(({ rule }) => rule !== 'change-pending' || !hasFault)
    .filter(({ rule, subject = '' }) => rule !== 'check-waits' || !diagnosed.has(subject))
    .filter(({ rule, consequences }) => rule !== TRANSITIONS.boot || consequences.length > 0)
    .filter(({ rule, consequences }) => rule !== TRANSITIONS.restart || consequences.length + leaderless.length > 0)
    .map((cause) => (hasFault ? cause : asOutage(cause, evidence)))
    .toSorted((left, right) => Number(left.severity === 'warning') - Number(right.severity === 'warning'));
}

/** A start explains why the Kubernetes API is down, but it is an outage all the same, unless a run has announced it. */
function asOutage(cause: Cause, evidence: Evidence): Cause {
  const isApiDown = cause.consequences.some(({ rule, nodes }) => rule === 'api-server-down' && nodes.length === 0);
  if (!isApiDown || isGapAnnounced(evidence) || isFirstBringUp(evidence)) return cause;

  return { ...cause, severity: 'error' };
}

function isGapAnnounced({ run, nodes }: Evidence): boolean {
  if (run === undefined) return false;

  const { nodes: disrupted } = run;
  return disrupted === 'any' || nodes.some(({ name, isControlPlane }) => isControlPlane && disrupted.includes(name));
}

/** No control plane has had etcd yet. */
function isFirstBringUp({ nodes }: Evidence): boolean {
  return nodes
    .filter(({ isControlPlane }) => isControlPlane)
    .every(
      ({ reached, facts }) =>
        reached.kind === 'maintenance' || facts.stage?.stage === 'installing' || facts.etcd?.kind === 'none',
    );
}

/** The faults that no other one explains. */
export function findProblems(evidence: Evidence): readonly Problem[] {
  return problemsAmong(findRoots(evidence, RULES));
}

/** The runs whose plans `diagnose` looks for in `plannedCures`. */
export function requestedCures(evidence: Evidence): readonly CureRequest[] {
  const problems = findProblems(evidence);
  const requests = new Map<string, CureRequest>();
  const advise = adviseByOrigin(problems, evidence, (request) => void requests.set(cureKey(request), request));
  for (const problem of problems) for (const remedy of remediesOf(problem)) advise(problem, remedy);
  return [...requests.values()];
}

/** Most nodes of a large group have the same remedy. */
function remediesOf(problem: Problem): readonly Remedy[] {
  return [...new Set(problem.map(({ rule, remedy = rule.remedy }) => remedy))];
}

type Roots = ReadonlyMap<RuleDetection, RuleDetection>;

function problemsAmong(roots: Roots): readonly Problem[] {
  return groupIdenticalFaults([...roots].flatMap(([one, root]) => (one === root ? one : [])));
}

/** Maps each fault to its cause, or to itself. The faults are in boot order. */
function findRoots(evidence: Evidence, rules: readonly Rule[]): Roots {
  const all = applicableRules(evidence, rules)
    .flatMap((rule) => detectionsOf(rule, evidence).map((detection): RuleDetection => ({ ...detection, rule })))
    .toSorted((left, right) => rankOf(left) - rankOf(right));
  const hidden = new Set(all.flatMap(({ hides = [] }) => hides));
  const found = all.filter(
    (one) =>
      !hidden.has(one.rule.component) &&
      !isRepeatedFinding(one, all) &&
      !all.some((other) => other.rule.component === one.rule.component && explains(other, one)),
  );
  const roots = new Map<RuleDetection, RuleDetection>();
  const rootOf = (one: RuleDetection): RuleDetection => {
    const known = roots.get(one);
    if (known !== undefined) return known;

    const candidates = found
      .filter((other) => other.rule.component !== one.rule.component && explains(other, one))
      .toSorted((left, right) => Number(isCheckOf(right, one)) - Number(isCheckOf(left, one)))
      .map(rootOf);

    // A boot or an active run explains only the faults that are normal at that time, not the consequences of those faults.
    const root = candidates.find(isError) ?? found.find((other) => isNormalIn(other, one)) ?? one;
    roots.set(one, root);
    return root;
  };

  return withoutFailedBoots(new Map(found.map((one) => [one, rootOf(one)])));
}

/** A known error outranks "starting": waiting does not help that node, and what its start would explain can wait for the repair. */
function withoutFailedBoots(roots: Roots): Roots {
  const failing = new Set(
    [...roots.values()]
      .filter((root) => isError(root) && root.mayPass !== true && root.rule.component !== 'health')
      .map(({ node }) => node),
  );

  return new Map([...roots].filter(([, { rule, node }]) => rule.id !== TRANSITIONS.boot || !failing.has(node)));
}

/** The rules that match an error message or rule id. */
export function explain(text: string, rules: readonly Rule[] = RULES): readonly Rule[] {
  // A terminal may have wrapped the line.
  const message = text.trim().replaceAll(/\s+/g, ' ');
  const named = rules.find(({ id }) => id === message);
  if (named !== undefined) return [named];
  const matching = rules.filter((rule) => isMessageOf(rule, message)).map(withOtherCauses);
  return matching.toSorted((left, right) => Number(isFallback(left)) - Number(isFallback(right)));
}

/** The ids of the rules that report a boot, an active Ichor run and the restart of an API server. */
const TRANSITIONS = { boot: 'node-starting', run: 'run-active', restart: 'api-restarted' } as const;

function isNormalIn(transition: RuleDetection, effect: RuleDetection): boolean {
  const normal = effect.normalDuring ?? effect.rule.normalDuring ?? [];
  return normal.some((name) => TRANSITIONS[name] === transition.rule.id) && sharesNode(transition, effect);
}

function rankOf({ rule }: RuleDetection): number {
  // The advice for another fault of a disk may be to wipe it.
  return COMPONENTS.indexOf(rule.component) - (rule.id === 'disk-errors' ? 0.5 : 0);
}

function isFallback({ follows = [], component }: Rule): boolean {
  return follows.includes(component);
}

/** True if the fault `cause` can explain the fault `effect`. A warning never explains another fault. */
function explains(cause: RuleDetection, effect: RuleDetection): boolean {
  const { component } = cause.rule;
  if (!isError(cause) || !sharesNode(cause, effect)) return false;
  if (isCheckOf(cause, effect) && effect.rule.follows?.includes(component) === true) return true;
  if ((effect.follows ?? effect.rule.follows)?.includes(component) !== true) return false;
  return !(component === effect.rule.component && isFallback(cause.rule)) && canProduce(cause, effect);
}

/** True if `effect` is the failed check that reports the same fault. */
function isCheckOf(cause: RuleDetection, { rule, subject = '' }: RuleDetection): boolean {
  if (subject.startsWith('feature-')) return false;
  return rule.component === 'health' && looksAt(subject, cause.rule);
}

function canProduce(cause: RuleDetection, { rule, evidence, workloads: affected = [] }: RuleDetection): boolean {
  const { produces = cause.rule.produces, workloads = [], isConfined } = cause;
  if (produces?.some((name) => name === rule.id || name === rule.component) === false) return false;
  return (
    isConfined !== true || workloads.some((name) => [...affected, ...evidence].some((text) => text.includes(name)))
  );
}

function sharesNode(cause: RuleDetection, effect: RuleDetection): boolean {
  const touched = new Set([cause.node, ...(cause.involves ?? [])]);
  return cause.node === undefined || [effect.node, ...(effect.involves ?? [])].some((node) => touched.has(node));
}

/** Groups identical faults across nodes. */
function groupIdenticalFaults(found: readonly RuleDetection[]): readonly Problem[] {
  const groups = new Map<string, Problem>();
  for (const one of found) {
    const key = `${one.rule.id} ${one.message} ${one.subject}`;
    const earlier = groups.get(key);
    groups.set(key, earlier === undefined ? [one] : [...earlier, one]);
  }

  return [...groups.values()];
}

function faultOf(group: Problem): Fault {
  const [{ rule, message = rule.title, subject }] = group;
  return {
    rule: rule.id,
    nodes: [...new Set(group.flatMap(({ node }) => node ?? []))],
    message,
    subject,
  };
}

function causeOf(
  group: Problem,
  following: readonly RuleDetection[],
  advice: ReadonlyMap<Remedy, Remedy>,
  evidence: Evidence,
): Cause {
  const [{ rule }] = group;
  const { text, commands } = resolveRemedies(
    group.map(({ node, remedy = rule.remedy }) => ({
      node,
      remedy: withAccess(advice.get(remedy) ?? remedy, node, evidence),
    })),
  );
  const fault = faultOf(group);
  const lines = group.flatMap((one) =>
    one.evidence.map((line) => (fault.nodes.length > 1 ? `${one.node}: ${line}` : line)),
  );
  const starts = group.flatMap(({ since }) => since ?? []);
  const pods = [...new Set(group.flatMap(({ pod }) => pod ?? []))];

  return {
    ...fault,
    ...(starts.length > 0 && { since: Math.min(...starts) }),
    ...(pods.length > 0 && { pods }),
    severity: group.some(isError) ? 'error' : 'warning',
    summary: summaryOf(group, fault),
    fails: group.some(isError) ? widestFailureScope([...group, ...following]) : undefined,
    mayPass: group.some(({ mayPass }) => mayPass) || undefined,
    why: rule.why,
    evidence: [...new Set(lines)].slice(0, MAX_EVIDENCE_LINES),
    remedy: mayBeEdit(rule.id, fault.nodes, evidence.pending) ? `${text} ${MAY_BE_EDIT}` : text,
    commands,
    consequences: groupIdenticalFaults(following).map(faultOf),
  };
}

/** Returns the strongest `fails` level among a cause and its consequences. */
function widestFailureScope(found: readonly RuleDetection[]): FailureScope | undefined {
  const all = found.filter(isError).map(({ fails, rule }) => fails ?? rule.fails);
  return all.includes('run') ? 'run' : all.find(Boolean);
}

function summaryOf(group: Problem, { nodes, message }: Fault): string {
  const [{ summary, evidence, node }] = group;
  const names = nodeNames(nodes);
  const lead = crashLeadOf(group, message) ?? message;
  const [first = ''] = evidence;
  const fact = first.startsWith(`${lead}: `) ? first.slice(lead.length + 2) : first;
  const detail = nodes.length > 1 ? ` (${node}: ${fact})` : `: ${fact}`;

  const text = summary?.(names, nodes.length > 1) ?? `${names && `${names}: `}${lead}${fact === lead ? '' : detail}`;
  return text.endsWith('.') ? text : `${text}.`;
}

/** The evidence of a crash loop already has the service's name and the title's words, so it replaces the title. */
function crashLeadOf(group: Problem, title: string): string | undefined {
  const [{ rule }] = group;
  if (title !== rule.title) return undefined;

  const [service, ...others] = new Set(group.map(({ crashes }) => crashes));

  return service === undefined || others.length > 0 ? undefined : crashLoopText(service);
}
