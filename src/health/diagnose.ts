/** From evidence to causes: every rule looks, consequences are folded under what explains them, and the causes are ranked. Pure. */
import { shellWord } from '../base/shell-word.ts';
import type { Evidence } from './evidence.ts';
import { matcherOf, PARTS, type Rule, type Severity, type Sighting } from './rule.ts';
import { RULES } from './rules/all.ts';

export interface Fault {
  readonly rule: string;
  /** Empty for a fault of the whole cluster. */
  readonly nodes: readonly string[];
  readonly message: string;
}

export interface Cause extends Fault {
  readonly severity: Severity;
  readonly why: string;
  readonly evidence: readonly string[];
  readonly remedy: string;
  readonly consequences: readonly Fault[];
}

interface Found extends Sighting {
  readonly rule: Rule;
}

const MOST_EVIDENCE = 6;

/** Errors first, and among them what is needed earliest in a boot. */
export function diagnose(evidence: Evidence, rules: readonly Rule[] = RULES): readonly Cause[] {
  const all = rules
    .flatMap((rule) => (rule.find?.(evidence, matcherOf(rule)) ?? []).map((sighting): Found => ({ ...sighting, rule })))
    .toSorted((left, right) => rankOf(left) - rankOf(right));
  const hidden = new Set(all.flatMap(({ hides = [] }) => hides));
  const found = all.filter(
    (one) =>
      !hidden.has(one.rule.part) && !all.some((other) => other.rule.part === one.rule.part && explains(other, one)),
  );
  const rootOf = (one: Found): Found => {
    const cause = found.find((other) => other.rule.part !== one.rule.part && explains(other, one));
    return cause === undefined ? one : rootOf(cause);
  };
  const roots = new Map(found.map((one) => [one, rootOf(one)]));
  const causes = grouped(found.filter((one) => roots.get(one) === one)).map((group) => {
    const following = [...roots].flatMap(([one, root]) => (one !== root && group.includes(root) ? one : []));
    return causeOf(group, following);
  });
  return causes.toSorted((left, right) => Number(left.severity === 'warning') - Number(right.severity === 'warning'));
}

/** The rules that know an error message, or the rule of that id. */
export function explain(text: string, rules: readonly Rule[] = RULES): readonly Rule[] {
  const matching = rules.filter((rule) => rule.id === text.trim() || matcherOf(rule)(text));
  return matching.toSorted((left, right) => Number(isFallback(left)) - Number(isFallback(right)));
}

function rankOf({ rule }: Found): number {
  return PARTS.indexOf(rule.part);
}

function isFallback({ follows = [], part }: Rule): boolean {
  return follows.includes(part);
}

function isError({ severity, rule }: Found): boolean {
  return (severity ?? rule.severity) !== 'warning';
}

/** A mere risk explains nothing. */
function explains(cause: Found, effect: Found): boolean {
  if (!isError(cause) || effect.rule.follows?.includes(cause.rule.part) !== true) return false;
  if (cause.rule.part === effect.rule.part && isFallback(cause.rule)) return false;
  const touched = new Set([cause.node, ...(cause.involves ?? [])]);
  return cause.node === undefined || [effect.node, ...(effect.involves ?? [])].some((node) => touched.has(node));
}

type Group = readonly [Found, ...Found[]];

/** The same fault on several nodes is one. */
function grouped(found: readonly Found[]): readonly Group[] {
  const groups = new Map<string, Group>();
  for (const one of found) {
    const key = `${one.rule.id} ${one.message}`;
    const earlier = groups.get(key);
    groups.set(key, earlier === undefined ? [one] : [...earlier, one]);
  }
  return [...groups.values()];
}

function faultOf(group: Group): Fault {
  const [{ rule, message = rule.title }] = group;
  return { rule: rule.id, nodes: [...new Set(group.flatMap(({ node }) => node ?? []))], message };
}

function causeOf(group: Group, following: readonly Found[]): Cause {
  const [{ rule, node, remedy = rule.remedy }] = group;
  const fault = faultOf(group);
  const lines = group.flatMap((one) =>
    one.evidence.map((line) => (fault.nodes.length > 1 ? `${one.node}: ${line}` : line)),
  );
  return {
    ...fault,
    severity: group.some(isError) ? 'error' : 'warning',
    why: rule.why,
    evidence: [...new Set(lines)].slice(0, MOST_EVIDENCE),
    remedy: node === undefined ? remedy : remedy.replaceAll(/\bNODE\b/g, () => shellWord(node)),
    consequences: grouped(following).map(faultOf),
  };
}
