/** Runs a check on many nodes in parallel. An unreachable node leaves the result undecided; a separate condition reports that node. */
import { messageOf } from '../base/errors.ts';
import type { HealthInput, HealthNode, OpenNode, Verdict } from './check.ts';
import { combineNodeAnswers, type NodeAnswer } from './combined-verdict.ts';

/** Returns the node's problem, or undefined if there is none. */
export type NodeCheck = (node: OpenNode) => Promise<string | undefined>;

export async function checkEveryNode(
  input: HealthInput,
  nodes: readonly HealthNode[],
  question: NodeCheck,
): Promise<Verdict> {
  const answers = await askEach(input, nodes, question);
  const evidence = answers.flatMap((answer) => (answer.kind === 'asked' ? `${answer.node.spec.name}: OK` : []));
  const isRight = answers.every((answer) =>
    answer.kind === 'asked' ? answer.value === undefined : answer.node.kind === 'closed',
  );
  return combineNodeAnswers(answers, isRight ? evidence : []);
}

export type { NodeAnswer };

/** Returns the answers in node order. */
export function askEach<T>(
  input: HealthInput,
  nodes: readonly HealthNode[],
  question: (node: OpenNode) => Promise<T>,
): Promise<readonly NodeAnswer<T>[]> {
  return Promise.all(
    nodes.map(async (node): Promise<NodeAnswer<T>> => {
      if (node.kind === 'closed') return { kind: 'unasked', node, why: node.why };
      try {
        return { kind: 'asked', node, value: await question(node) };
      } catch (reason) {
        input.signal.throwIfAborted();
        return { kind: 'unasked', node, why: messageOf(reason) };
      }
    }),
  );
}

export function controlPlaneNodes(input: HealthInput): readonly HealthNode[] {
  return input.nodes.filter((node) => node.spec.role === 'controlplane');
}
