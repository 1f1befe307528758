import { ageText } from '../../../backup/names.ts';
import { conditional } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import type { Evidence } from '../../evidence.ts';
import { whyOutOfReach } from '../../search.ts';

const WITHOUT_FEATURE = 'Bring the machine or its disk back. Unless another tool has a backup, that is the only copy.';

/** It follows nothing, so that it is shown beside the node's fault. */
export const volumesOnDeadNode: Rule = {
  id: 'volumes-on-dead-node',
  component: 'upkeep',
  reads: ['upkeep'],
  normalDuring: ['run'],
  title: 'A node that does not answer holds node-local PVCs',
  why: 'Their files are on its disk, so their pods can start on no other node.',
  remedy: [
    'If the machine or its disk is lost for good, replace it, and ',
    conditional('ichor apply'),
    ' restores the PVCs. To run their pods elsewhere, remove the node, and then run ',
    conditional('ichor restore --volumes all'),
    '.',
  ],
  settings: [],
  severity: 'warning',
  whyUnknown: whyOutOfReach,
  find: (evidence) =>
    evidence.nodes
      .filter(({ reached }) => reached.kind === 'unreachable')
      .flatMap(({ name }) => {
        const { volumeBackups, localClaims = volumeBackups?.claims ?? [] } = evidence;
        const lines = localClaims
          .filter(({ node }) => node === name)
          .map(({ claim }) => `${claim} (${backupText(claim, evidence)})`);
        if (lines.length === 0) return [];

        return {
          node: name,
          subject: name,
          evidence: lines,
          summary: () => `${name} does not answer, and holds ${lines.join(', ')}`,
          remedy: volumeBackups === undefined ? WITHOUT_FEATURE : undefined,
        };
      }),
};

function backupText(claim: string, { volumeBackups, at }: Evidence): string {
  if (volumeBackups?.whyUnread !== undefined) return 'backups not listed';

  const time = volumeBackups?.claims.find((known) => known.claim === claim)?.backedUpAt;
  return time === undefined ? 'no known backup' : `backup ${ageText(at - time)} old`;
}
