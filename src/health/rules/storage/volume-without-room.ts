import type { Rule } from '../../rule.ts';
import { inFindings, inVolumes } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { isVolumePending, pendingOn } from '../../pending-edits.ts';

export const volumeWithoutRoom: Rule = {
  id: 'volume-without-room',
  component: 'disk',
  reads: ['observation'],
  title: 'No disk has room for a volume',
  why: 'The disk holds data of another system, or other volumes fill it. EPHEMERAL takes the whole system disk unless it is limited.',
  settings: ['UserVolumeConfig', 'VolumeConfig'],
  remedy: [
    inspect('ichor plan'),
    ' shows any old data in the way, and how to erase it. Otherwise make the volumes of that disk smaller, or use another disk.',
  ],
  texts: { talos: ['have not enough space'] },
  find(evidence, matches) {
    const failed = inVolumes(evidence, matches).map((detection) => {
      const disks = evidence.nodes.find(({ name }) => name === detection.node)?.facts.disks ?? [];
      const foreign = disks.flatMap((disk) => disk.foreign ?? []).map((text) => `the node has ${text}`);
      return { ...detection, evidence: [...detection.evidence, ...foreign] };
    });

    // Talos knows nothing of a volume that the plan refuses. Its config differs from the file, but `apply` is no cure.
    const refused = inFindings('volume-without-room')(evidence, matches).map((one) => ({
      ...one,
      settings: [],
      ...(isVolumePending(pendingOn(evidence.pending, one.node ?? '')) && { severity: 'warning' as const }),
    }));

    return [...failed, ...refused.filter(({ node }) => !failed.some((one) => one.node === node))];
  },
};
