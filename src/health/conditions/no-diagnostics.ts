/** Checks for problems that the nodes themselves report. These name the cause, while other conditions show only the effects. */
import {
  failed,
  failedPermanently,
  succeeded,
  waiting,
  type HealthCheck,
  type Verdict,
  type HealthInput,
  type OpenNode,
} from '../check.ts';
import { askEach, controlPlaneNodes } from '../every-node.ts';
import { readNodeProblems } from '../../observe/symptoms/node-problems.ts';
import { hintFor, type NodeProblem } from '../../observe/symptoms/problem.ts';
import { undecided, unreachableNames, unreadNodesOf } from '../combined-verdict.ts';
import { explainMissingLeader, readMemberView } from '../../observe/symptoms/quorum.ts';

export const noDiagnostics: HealthCheck = {
  name: 'no-diagnostics',
  title: 'no node reports a problem',
  stage: 'talos-api',
  async check(input) {
    const answers = await askEach(input, input.nodes, (node) => problemsOf(node, input));
    const found = answers.flatMap((answer) =>
      answer.kind === 'asked' ? answer.value.map((problem) => ({ node: answer.node.spec.name, problem })) : [],
    );
    const unasked = answers.flatMap((answer) =>
      answer.kind === 'unasked' && answer.node.kind === 'open' ? `${answer.node.spec.name}: ${answer.why}` : [],
    );
    const evidence = [...found.map(({ node, problem }) => `${node}: ${problem.message}`), ...unasked];
    const nodes = answers
      .filter((answer) => (answer.kind === 'asked' ? answer.value.length > 0 : answer.node.kind === 'open'))
      .map(({ node }) => node.spec.name);
    const worst =
      found.find(({ problem }) => problem.refused !== undefined) ??
      found.find(({ problem }) => problem.kind !== 'label');
    if (worst === undefined && unasked[0] !== undefined)
      return { ...failed(unasked[0], evidence), nodes, ...unreadNodesOf(answers) };

    const first = worst ?? found[0];
    const silent = unreachableNames(input.nodes);
    if (first === undefined && silent.length > 0) return undecided(silent, answers.length, evidence);

    return first === undefined
      ? succeeded(
          `${answers.length} of ${answers.length} nodes`,
          answers.map(({ node }) => `${node.spec.name}: OK`),
        )
      : { ...verdictOf(first, found, evidence), nodes, ...firstProblems(found), ...unreadNodesOf(answers) };
  },
};

async function problemsOf({ session }: OpenNode, input: HealthInput): Promise<readonly NodeProblem[]> {
  const options = { signal: input.signal };
  const problems = await readNodeProblems(session, options);
  if (!problems.some(({ kind }) => kind === 'etcd-majority')) return problems;

  const views = await Promise.all(
    controlPlaneNodes(input).map((plane) =>
      readMemberView(plane.spec.name, plane.kind === 'open' ? plane.session : undefined, options),
    ),
  );

  return problems.map((one) => (one.kind === 'etcd-majority' ? { ...one, ...explainMissingLeader(views) } : one));
}

interface ReportedProblem {
  readonly node: string;
  readonly problem: NodeProblem;
}

/** Describes the first problem of each node. */
function firstProblems(found: readonly ReportedProblem[]): Pick<Verdict, 'reasons' | 'diagnostics'> {
  const firsts = [...new Map(found.toReversed().map(({ node, problem }) => [node, problem]))];
  const diagnostics = firsts.flatMap(([node, { kind, id }]) => (kind === 'diagnostic' && id ? [[node, id]] : []));

  return {
    reasons: Object.fromEntries(firsts.map(([node, { message }]) => [node, message])),
    ...(diagnostics.length > 0 && { diagnostics: Object.fromEntries(diagnostics) }),
  };
}

/** Reports each cause once, with all affected nodes. A label problem does not fail a run, and runs do not wait for an etcd alarm to clear. */
function verdictOf(
  { node, problem }: ReportedProblem,
  all: readonly ReportedProblem[],
  evidence: readonly string[],
): Verdict {
  const alike = all.filter((other) => other.problem.message === problem.message).map((other) => other.node);
  const nodes = alike.length > 3 ? `${node} and ${alike.length - 1} other nodes` : alike.join(', ');
  const more = all.length === alike.length ? '' : ` (and ${all.length - alike.length} more)`;
  const verdict = problem.kind === 'label' ? waiting : problem.kind === 'etcd-alarm' ? failedPermanently : failed;

  return {
    ...verdict(`${nodes}: ${problem.message}${more}`, evidence),
    hint: hintFor(node, problem),
    explainedNodes: alike,
  };
}
