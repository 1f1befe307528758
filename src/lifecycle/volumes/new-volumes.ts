/** Finds a place for the volumes that a running node does not have yet. */
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';
import { planDiskErasure } from './used-disk.ts';
import { matchingDisks, type VolumeNeed } from './volume-needs.ts';
import type { VolumeWork } from './volume-work.ts';

/** The volumes that cannot be created, each with the reason. */
type Obstacles = ReadonlyMap<VolumeNeed, string>;

/** Plans the erasure of used disks, and returns the volumes whose selectors are too wide for that. */
export function planErasures(work: VolumeWork, needs: readonly VolumeNeed[]): Obstacles {
  const obstacles = new Map<VolumeNeed, string>();
  for (const need of needs) {
    const why = whyNotOneDisk(work, need) ?? planDiskErasure(work, need);
    if (why !== undefined) obstacles.set(need, why);
  }
  return obstacles;
}

/** A whole-disk volume has no label, so Talos fails it if several disks match, even blank ones. */
function whyNotOneDisk({ observed }: VolumeWork, { volume }: VolumeNeed): string | undefined {
  const paths = volume.type === 'disk' ? (matchingDisks(volume, observed) ?? []) : [];
  return paths.length > 1 ? `it takes a whole disk, and its selector matches ${paths.join(', ')}` : undefined;
}

/** Reserves space for the volumes that fit, and returns the others. */
export function placeVolumes({ space }: VolumeWork, needs: readonly VolumeNeed[]): Obstacles {
  const obstacles = new Map<VolumeNeed, string>();
  for (const need of needs) {
    const why = space.whyNoRoom(need);
    if (why === undefined) space.create(need);
    else obstacles.set(need, why);
  }
  return obstacles;
}

export function ambiguousDiskFinding({ node }: VolumeWork, { volume }: VolumeNeed, why: string): Finding {
  return findingAboutNode(node, {
    severity: 'error',
    rule: 'volume-disk-ambiguous',
    message: `${node.name}: ${volume.id} is not created: ${why}`,
    hint: 'Use the selector that `ichor discover` shows for one disk. The plan then offers to erase that disk if necessary.',
  });
}

export function noRoomFinding({ node }: VolumeWork, { volume }: VolumeNeed, why: string): Finding {
  return findingAboutNode(node, {
    ...byRule('volume-without-room'),
    message: `${node.name}: ${volume.id} cannot be created: ${why}`,
    hint: 'Make the volume smaller, or use another disk.',
  });
}
