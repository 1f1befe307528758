import { oldText } from '../../../backup/names.ts';
import { conditional } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import type { With } from '../../needs.ts';

const WITHOUT_FEATURE =
  'Bring the machine or its disk back. Unless another tool has a backup, that disk has the only copy.';

/** It follows nothing, so that it is shown beside the node's fault. */
export const volumesOnDeadNode = defineRule({
  id: 'volumes-on-dead-node',
  component: 'upkeep',
  reads: ['observation', 'upkeep'],
  uses: ['localClaims', 'volumeBackups'],
  normalDuring: ['run'],
  title: 'An unreachable node has node-local PVCs',
  why: 'Their files are on its disk, so their pods cannot start on another node.',
  remedy: [
    'If the machine or its disk is permanently lost, replace it, and ',
    conditional('ichor apply'),
    ' restores the PVCs. To run their pods elsewhere, remove the node, and then run ',
    conditional('ichor restore --volumes all'),
    '.',
  ],
  settings: [],
  severity: 'warning',
  find: (evidence) =>
    evidence.nodes
      .filter(({ reached }) => reached.kind === 'unreachable')
      .flatMap(({ name }) => {
        const { volumeBackups, localClaims } = evidence;
        const lines = (localClaims.length > 0 ? localClaims : volumeBackups.claims)
          .filter(({ node }) => node === name)
          .map(({ claim }) => `${claim} (${backupText(claim, evidence)})`);
        if (lines.length === 0) return [];

        return {
          node: name,
          subject: name,
          evidence: lines,
          summary: () => `${name} is unreachable, and stores the data of ${lines.join(', ')}`,
          ...(volumeBackups.isOff && { remedy: WITHOUT_FEATURE }),
        };
      }),
});

function backupText(claim: string, { volumeBackups, at }: With<'volumeBackups'>): string {
  if (volumeBackups.whyUnread !== undefined) return 'backups not listed';

  const time = volumeBackups.claims.find((known) => known.claim === claim)?.backedUpAt;
  return time === undefined ? 'no known backup' : `backup ${oldText(at - time)}`;
}
