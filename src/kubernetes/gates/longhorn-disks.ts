/**
 * Judges whether Longhorn can lose a disk. Longhorn does not repair itself after a wipe: it keeps the disk's old UUID, and by
 * default rebuilds no detached volume (longhorn-manager v1.12.0, controller/node_controller.go and controller/volume_controller.go).
 */
import {
  isBroken,
  losingLastReplica,
  longhornOf,
  type Longhorn,
  type LonghornDisk,
  type ReplicaPlace,
} from '../drain/longhorn.ts';
import type { KubernetesCallOptions, ObjectServer } from '../port.ts';
import { rebuildHint, registerSteps, stepsText, whyNotUsed } from './longhorn-cures.ts';
import { listingOnce } from '../kinds/kind.ts';
import { listLonghorn } from '../kinds/replicated-storage.ts';

export interface LonghornWait {
  readonly why: string;
  readonly hint?: string;
}

export async function readLonghorn(server: ObjectServer, options: KubernetesCallOptions): Promise<Longhorn> {
  return longhornOf(await listLonghorn(listingOnce(server, options)));
}

/** True if there is such a disk, and each is broken, so that losing them costs no replica. */
export function areAllBroken(disks: readonly LonghornDisk[]): boolean {
  return disks.length > 0 && disks.every(isBroken);
}

export function whyWipeWaits(longhorn: Longhorn, isWiped: (place: ReplicaPlace) => boolean): LonghornWait | undefined {
  const { disks, volumes } = longhorn;
  if (areAllBroken(disks.filter(isWiped))) return undefined;

  const other = whyDiskNotReady({ volumes, disks: disks.filter((disk) => !isWiped(disk)) });
  const last = losingLastReplica(volumes, isWiped);
  if (other !== undefined || last.length === 0) return other;

  const idle = last.filter(({ isIdle }) => isIdle);
  return {
    why: `the wipe would take the last complete replica of ${last.map(({ name }) => name).join(', ')}`,
    hint: `Each needs a replica on another disk; raise its replica count if that is 1.${idle.length === 0 ? '' : ` ${rebuildHint(idle, disks)}`}`,
  };
}

/** Names one disk, a broken one first. The disks of a removed node never return, so they are no reason to wait. */
export function whyDiskNotReady({ disks, volumes }: Longhorn): LonghornWait | undefined {
  const awaited = disks.filter(({ notReady, isNodeGone }) => notReady !== undefined && !isNodeGone);
  const disk = awaited.find(isBroken) ?? awaited[0];
  if (disk === undefined) return undefined;
  const hint = isBroken(disk) ? stepsText(registerSteps(disk, { disks, volumes })) : undefined;
  return { why: whyNotUsed(disk), hint };
}
