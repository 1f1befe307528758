import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { nodeNamed } from '../../search.ts';
import type { Rule } from '../../rule.ts';

export const probeNotRun: Rule = {
  id: 'probe-not-run',
  component: 'lookups',
  follows: ['disk', 'images', 'runtime', 'kubelet', 'cni', 'admission'],
  reads: ['probe'],
  title: 'The test pod did not run',
  why: 'Pod traffic, Services and DNS were not tested from this node.',
  remedy:
    'Fix the reported error. If the nodes cannot pull busybox, set `podImages.test` to a copy of the image that they can pull.',
  find: (evidence) =>
    (evidence.probe ?? []).flatMap((result) =>
      result.kind === 'tested'
        ? []
        : {
            node: nodeNamed(evidence, result.node),
            severity: result.kind === 'stuck' ? 'error' : 'warning',
            evidence: [condenseMessage(result.why)],
          },
    ),
};
