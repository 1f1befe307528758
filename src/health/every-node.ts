/** Asks one question of many nodes side by side; a node that does not answer leaves the condition open: it has a condition of its own. */
import { messageOf } from '../base/errors.ts';
import type { HealthInput, HealthNode, OpenNode, Verdict } from './check.ts';
import { partVerdict, type NodeAnswer } from './part-verdict.ts';

/** Undefined when the node is as it should be, else what is wrong with it. */
export type Question = (node: OpenNode) => Promise<string | undefined>;

export async function everyNode(
  input: HealthInput,
  nodes: readonly HealthNode[],
  question: Question,
): Promise<Verdict> {
  const answers = await askEach(input, nodes, question);
  const evidence = answers.flatMap((answer) => (answer.kind === 'asked' ? `${answer.node.spec.name}: OK` : []));
  const isRight = answers.every((answer) =>
    answer.kind === 'asked' ? answer.value === undefined : answer.node.kind === 'closed',
  );
  return partVerdict(answers, isRight ? evidence : []);
}

export type { NodeAnswer };

/** In the order of the nodes. */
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
