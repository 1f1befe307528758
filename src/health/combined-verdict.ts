/** Combines per-node answers into one verdict. An unreachable node leaves the verdict undecided, since a separate condition reports that node. */
import { failed, succeeded, type HealthInput, type HealthNode, type Verdict } from './check.ts';

export type NodeAnswer<T> =
  | { readonly kind: 'asked'; readonly node: HealthNode; readonly value: T }
  | { readonly kind: 'unasked'; readonly node: HealthNode; readonly why: string };

/** The title of the condition that reports nodes that do not answer. */
export const TALOS_API_CONDITION_TITLE = 'Talos API answers on all nodes';

/** Combines the nodes' answers into one verdict. An answer is the node's problem, or undefined. `evidence` is appended to the problems. */
export function combineNodeAnswers(
  answers: readonly NodeAnswer<string | undefined>[],
  evidence: readonly string[] = [],
): Verdict {
  const problems = answers.flatMap((answer) => {
    const problem = answer.kind === 'asked' ? answer.value : answer.node.kind === 'closed' ? undefined : answer.why;
    return problem === undefined ? [] : [{ node: answer.node.spec.name, problem }];
  });
  const lines = problems.map(({ node, problem }) => `${node}: ${problem}`);
  const silent = answers.flatMap(({ node }) => (node.kind === 'closed' ? [node.spec.name] : []));
  const all = [...lines, ...evidence];
  const [first] = lines;
  if (first !== undefined)
    return {
      ...failed(withMore(first, lines.length), all),
      nodes: problems.map(({ node }) => node),
      reasons: Object.fromEntries(problems.map(({ node, problem }) => [node, problem])),
      ...unreadNodesOf(answers),
    };

  if (silent.length > 0) return undecided(silent, answers.length, all);

  return succeeded(`${answers.length} of ${answers.length} nodes`, all);
}

export function unreadNodesOf(answers: readonly NodeAnswer<unknown>[]): Pick<Verdict, 'unreadNodes'> {
  const unreadNodes = answers.flatMap(({ kind, node }) =>
    kind === 'unasked' && node.kind === 'open' ? node.spec.name : [],
  );
  return unreadNodes.length === 0 ? {} : { unreadNodes };
}

/** An undecided verdict. `silent` names the unreachable nodes, and Kubernetes if it is unreachable too. */
export function undecided(silent: readonly string[], count: number, evidence: readonly string[]): Verdict {
  const known = count - silent.filter((name) => name !== KUBERNETES).length;
  return {
    state: 'running',
    message: `${known} of ${count} nodes; unknown for ${silent.join(', ')}`,
    evidence,
    isNotChecked: known === 0 ? true : undefined,
  };
}

/** The names of the nodes without an authenticated Talos session. */
export function unreachableNames(nodes: readonly HealthNode[]): readonly string[] {
  return nodes.flatMap(({ kind, spec }) => (kind === 'closed' ? spec.name : []));
}

/** Returns an undecided verdict if unreachable nodes could explain all of a workload's missing pods. `lacking` is the number of those pods. */
export function undecidedIfUnreachable({ nodes }: HealthInput, lacking: number): Verdict | undefined {
  const silent = unreachableNames(nodes);
  return lacking > 0 && lacking <= silent.length ? undecided(silent, nodes.length, []) : undefined;
}

/** Stands for the Kubernetes API in a list of unreachable nodes. It cannot clash, since node names are lower case. */
export const KUBERNETES = 'Kubernetes';

/** Shows the first of `count` items and counts the rest, as in `first (and 3 more)`. */
export function withMore(first: string, count: number): string {
  return count === 1 ? first : `${first} (and ${count - 1} more)`;
}
