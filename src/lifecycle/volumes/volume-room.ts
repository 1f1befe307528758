/**
 * Checks in advance that a new or recreated volume fits, since Talos checks only after the old data is deleted. The check passes if the node
 * does not report its free space.
 */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { VOLUME_DEFAULT_MIN_BYTES } from '../../catalog/disks.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { Step } from '../core/step/step.ts';
import { wantedIn, type VolumeArguments, type VolumeNeed } from './volume-needs.ts';

/** `earlier` holds the plan's steps that recreate other volumes, which may use up free space. */
export function whyNoRoom(
  { volume, present, disk }: VolumeNeed,
  observed: NodeObservation,
  earlier: readonly Step<VolumeArguments>[] = [],
): string | undefined {
  if (volume.type !== 'partition' || volume.kind === 'existing') return undefined;
  const target = disk ?? present?.disk;
  const isInPlace = target !== undefined && target === present?.disk;
  const free = isInPlace
    ? present?.roomBytes
    : valueOf(observed.facts.disks)?.find(({ devPath }) => devPath === target)?.freeBytes;
  if (target === undefined || free === undefined) return undefined;
  const room = BigInt(free) - earlier.reduce((sum, step) => sum + growthOf(step, target, observed), 0n);
  const needed = volume.minSizeBytes ?? VOLUME_DEFAULT_MIN_BYTES;
  if (needed <= room) return undefined;
  const without = isInPlace ? ` without ${volume.id}` : '';
  return `it needs at least ${decimalAndBinarySize(needed)}, and ${target} has ${decimalAndBinarySize(room > 0n ? room : 0n)} of contiguous free space${without}`;
}

/** The additional bytes that another step's volume will occupy on the disk. */
function growthOf(step: Step<VolumeArguments>, disk: string, observed: NodeObservation): bigint {
  if (step.node !== observed.node || 'blockedBy' in step.args) return 0n;
  const { id, minSizeBytes = 0n } = wantedIn(step);
  const present = valueOf(observed.facts.volumes)?.find((volume) => volume.id === id);
  if ((step.args.disk ?? present?.disk) !== disk) return 0n;
  const had = present?.disk === disk ? BigInt(present.sizeBytes ?? 0) : 0n;
  return minSizeBytes > had ? minSizeBytes - had : 0n;
}
