/**
 * The verdict on a part of many nodes. A node that does not answer is reported by a condition of its own: here its part stays open instead
 * of being reported twice, and does not pass.
 */
import { failed, succeeded, type HealthInput, type HealthNode, type Verdict } from './check.ts';

export type NodeAnswer<T> =
  | { readonly kind: 'asked'; readonly node: HealthNode; readonly value: T }
  | { readonly kind: 'unasked'; readonly node: HealthNode; readonly why: string };

/** The title of the condition that reports nodes that do not answer. */
export const ALL_ANSWER = 'Talos API answers on all nodes';

/** Each answer's problem, or undefined; `evidence` is what was seen. */
export function partVerdict(
  answers: readonly NodeAnswer<string | undefined>[],
  evidence: readonly string[] = [],
): Verdict {
  const problems = answers.flatMap((answer) => {
    const problem = answer.kind === 'asked' ? answer.value : answer.node.kind === 'closed' ? undefined : answer.why;
    return problem === undefined ? [] : [`${answer.node.spec.name}: ${problem}`];
  });
  const silent = answers.flatMap(({ node }) => (node.kind === 'closed' ? [node.spec.name] : []));
  const all = [...problems, ...evidence];
  const [first] = problems;
  if (first !== undefined) return failed(withMore(first, problems.length), all);
  if (silent.length > 0) return leftOpen(silent, answers.length, all);
  return succeeded(`${answers.length} of ${answers.length} nodes`, all);
}

/** `silent`: the nodes that do not answer, and Kubernetes if it does not answer. */
export function leftOpen(silent: readonly string[], count: number, evidence: readonly string[]): Verdict {
  const known = count - silent.filter((name) => name !== KUBERNETES).length;
  return {
    state: 'running',
    message: `${known} of ${count} nodes; not known of ${silent.join(', ')}`,
    evidence,
  };
}

/** The names of those that do not answer with their config. */
export function silentIn(nodes: readonly HealthNode[]): readonly string[] {
  return nodes.flatMap(({ kind, spec }) => (kind === 'closed' ? spec.name : []));
}

/** For a workload that lacks so many pods: undefined unless the nodes that do not answer can account for all of them. */
export function lackingOnSilent({ nodes }: HealthInput, lacking: number): Verdict | undefined {
  const silent = silentIn(nodes);
  return lacking > 0 && lacking <= silent.length ? leftOpen(silent, nodes.length, []) : undefined;
}

/** The name of the Kubernetes API among those that are silent; no node has this name, since names are in lower case. */
export const KUBERNETES = 'Kubernetes';

/** `first (and 3 more)` */
export function withMore(first: string, count: number): string {
  return count === 1 ? first : `${first} (and ${count - 1} more)`;
}
