import { ageText } from '../../../backup/names.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { whyVolumesUnknown } from '../unread.ts';

/** It follows nothing, so that it is shown beside the node's fault. */
export const volumesOnDeadNode: Rule = {
  id: 'volumes-on-dead-node',
  component: 'upkeep',
  reads: ['upkeep'],
  normalDuring: ['run'],
  title: 'A node that does not answer holds local-path PVCs',
  why: 'Their files are on its disk, so their pods can start on no other node.',
  remedy: [
    'If the machine or its disk is lost for good, replace or remove the node. Then run ',
    conditional('ichor restore --volumes all'),
    '.',
  ],
  severity: 'warning',
  whyUnknown: whyVolumesUnknown,
  find: ({ volumeBackups, nodes, at }) =>
    nodes
      .filter(({ reached }) => reached.kind === 'unreachable')
      .flatMap(({ name }) => {
        const evidence = (volumeBackups?.claims ?? [])
          .filter(({ node }) => node === name)
          .map(({ claim, backedUpAt }) =>
            backedUpAt === undefined ? `${claim} (no backup)` : `${claim} (backup ${ageText(at - backedUpAt)} old)`,
          );
        const summary = (): string => `${name} does not answer, and holds ${evidence.join(', ')}`;

        return evidence.length === 0 ? [] : { node: name, subject: name, evidence, summary };
      }),
};
