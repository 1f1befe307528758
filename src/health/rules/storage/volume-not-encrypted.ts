import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { inFindings, onNodes } from '../../search.ts';
import { pendingOn } from '../../pending-edits.ts';
import { SYSTEM_VOLUMES, SYSTEM_DISK_ENCRYPTION, VOLUME_ENCRYPTION } from '../../../talos/settings/rows/storage.ts';

const inDeclaredVolumes = onNodes(({ wanted, facts }) => ({
  evidence: (facts.volumes ?? [])
    .filter(({ id, isEncrypted }) => isEncrypted === false && wanted.encrypted?.includes(id))
    .map(({ id }) => `${id} is not encrypted`),
}));

export const volumeNotEncrypted: Rule = {
  id: 'volume-not-encrypted',
  // The disk works, so this explains no other fault.
  component: 'upkeep',
  reads: ['observation'],
  fails: 'status',
  title: 'A volume is not encrypted, although the cluster file requires it',
  why: 'Talos encrypts a volume only when it creates it.',
  remedy: [inspect('ichor plan'), ' shows how to recreate the volume, and what that erases.'],
  find(evidence, matches) {
    // The plan's finding also covers patches, and has the commands for this node.
    const refused = inFindings('volume-not-encrypted')(evidence, matches);
    const others = inDeclaredVolumes(evidence, matches).filter(({ node }) => !refused.some((one) => one.node === node));

    return [...refused, ...others].flatMap((one) => {
      const isPending = pendingOn(evidence.pending, one.node ?? '').settings.some(
        (edit) => VOLUME_ENCRYPTION.has(edit) || SYSTEM_DISK_ENCRYPTION.has(edit) || SYSTEM_VOLUMES.is(edit),
      );
      // The plan can recreate this volume, so `change-pending` names the edit.
      if (isPending && others.includes(one)) return [];
      return isPending ? { ...one, severity: 'warning' as const } : one;
    });
  },
};
