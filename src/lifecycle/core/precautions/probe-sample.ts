/** Limits the test after the first node of a role to a few nodes. The tests before and after the whole change still cover all. Pure. */
import type { ProbeResult } from '../../../health/object-evidence.ts';
import type { Texts } from '../step/step.ts';

/**
 * Returns the changed Nodes, and the peers that the last of them has called in the baseline. Undefined if all Nodes are to be tested: the
 * baseline lacks that Node, or has no others.
 */
export function sampleOf(changed: Texts, baseline: readonly ProbeResult[] = []): Texts | undefined {
  const last = baseline.find(({ node }) => node === changed.at(-1));
  if (last?.kind !== 'tested') return undefined;

  const sample = new Set([...changed, ...last.peers]);

  return baseline.every(({ node }) => sample.has(node)) ? undefined : [...sample];
}

/** The Nodes of a sample also call peers that they did not call in the baseline. Such a path may never have worked, so it is not judged. */
export function withKnownPaths(
  results: readonly ProbeResult[],
  baseline: readonly ProbeResult[] = [],
): readonly ProbeResult[] {
  return results.map((result) => {
    const before = baseline.find(({ node }) => node === result.node);
    if (result.kind !== 'tested' || before?.kind !== 'tested') return result;

    const isKnown = (test: string): boolean => {
      const [, peer] = /^(?:pod|large):(.*)/.exec(test) ?? [];
      return peer === undefined || before.peers.includes(peer);
    };

    return { ...result, failed: result.failed.filter(isKnown) };
  });
}
