/** Helpers for the rules about traffic between two nodes. */
import { groupBy } from '../../base/node-names.ts';
import type { Finder, Detection } from '../rule.ts';
import { namesOf, nodeNamed } from '../search.ts';
import type { RuleEvidence } from '../needs.ts';

interface Path {
  readonly from: string;
  readonly to: string;
}

/** Attributes broken paths to few nodes, starting with the node on the most paths. Ties go to the receiver. */
export function blameNodes<T extends Path>(paths: readonly T[], describe: (path: T) => string): readonly Detection[] {
  const ends = groupBy([...paths.map(({ to }) => to), ...paths.map(({ from }) => from)], String);
  const [node] = [...ends.values()].toSorted((left, right) => right.length - left.length)[0] ?? [];
  if (node === undefined) return [];

  const touches = ({ from, to }: T): boolean => from === node || to === node;
  const own = paths.filter(touches);

  return [
    { node, involves: own.flatMap(({ from, to }) => [from, to]), evidence: own.map(describe) },
    ...blameNodes(
      paths.filter((path) => !touches(path)),
      describe,
    ),
  ];
}

/** The paths on which this test of the probe has failed. */
export function failedPaths(evidence: RuleEvidence, test: 'pod' | 'large'): readonly Path[] {
  return (evidence.probe ?? [])
    .filter((result) => result.kind === 'tested')
    .flatMap(({ node, peers, failed }) =>
      peers
        .filter((peer) => failed.includes(`${test}:${peer}`))
        .map((peer) => ({ from: nodeNamed(evidence, node), to: nodeNamed(evidence, peer) })),
    );
}

/** True if a test pod on `to` has received a large response from one on `from`. A connection that stalls there has another cause, such as a policy. */
export function carriesLargePackets(from: string, to: string, evidence: RuleEvidence): boolean {
  return (evidence.probe ?? []).some(
    (result) =>
      result.kind === 'tested' &&
      nodeNamed(evidence, result.node) === to &&
      result.peers.some(
        (peer) => nodeNamed(evidence, peer) === from && !result.failed.some((test) => test.endsWith(`:${peer}`)),
      ),
  );
}

/**
 * Reports failed probe tests; `lines` maps a test's name to its evidence line. A fault on any node may explain a failure, since the Service's
 * pods can run anywhere.
 */
export function failedTests(lines: Readonly<Record<string, string>>): Finder {
  return (evidence) =>
    (evidence.probe ?? []).flatMap((result) => {
      const own = result.kind === 'tested' ? result.failed.flatMap((test) => lines[test] ?? []) : [];
      return own.length === 0
        ? []
        : { node: nodeNamed(evidence, result.node), involves: namesOf(evidence.nodes), evidence: own };
    });
}
