/** Works out from an observation, without I/O, which of a node's volumes must be created, grown or recreated. */
import { gigabytes } from '../../base/byte-size.ts';
import { resolveDiskSelector } from '../../images/disks/selector.ts';
import {
  planVolumeChanges,
  type PresentVolume,
  type VolumeChange,
  type VolumeOwner,
  type WantedVolume,
} from '../../images/disks/volume-changes.ts';
import { hasFixedSize, type DeclaredVolume } from '../../images/disks/volume-documents.ts';
import { valueOf, type NodeObservation, type ObservedVolume } from '../../observe/facts/observation.ts';
import { storedType } from '../../observe/facts/volumes.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';
import type { Step } from '../core/step/step.ts';

export interface VolumeNeed {
  readonly volume: DeclaredVolume;
  /** The volume's current state; absent if it does not exist on the node. */
  readonly present?: ObservedVolume;
  /** The change that the existing volume needs, if any. */
  readonly change?: VolumeChange;
  /** The disk that the selector matches; absent if it matches none or several. */
  readonly disk?: string;
  /** The volume exists on a disk that its selector does not match. Talos uses a selector only to create a volume. */
  readonly isOnOtherDisk?: true;
}

export function volumeNeeds(
  node: VolumeOwner,
  observed: NodeObservation,
  declared: readonly DeclaredVolume[],
): readonly VolumeNeed[] {
  const volumes = valueOf(observed.facts.volumes) ?? [];
  return declared.map((volume): VolumeNeed => {
    const present = volumes.find(({ id }) => id === volume.id);
    const disks = matchingDisks(volume, observed);
    const [disk] = disks?.length === 1 ? disks : [];
    const change = present === undefined ? undefined : requiredChange(present, toWantedVolume(volume), node);

    return {
      volume,
      present,
      change,
      disk,
      isOnOtherDisk: present?.disk !== undefined && disks?.includes(present.disk) === false ? true : undefined,
    };
  });
}

/** The type that the volume has now, if the file declares another. */
export function formerTypeOf({ volume, present }: VolumeNeed): DeclaredVolume['type'] | undefined {
  const type = present && storedType(present);
  return type === volume.type ? undefined : type;
}

/** The volumes that are no longer declared but still have data on disk. */
export function undeclaredVolumes(
  observed: NodeObservation,
  declared: readonly DeclaredVolume[],
): readonly ObservedVolume[] {
  const ids = new Set(declared.map(({ id }) => id));
  return (valueOf(observed.facts.volumes) ?? []).filter(({ id }) => isProvisioned(id) && !ids.has(id));
}

/** Describes a volume: `u-data on /dev/nvme0n1 with 500.0 GB (465.7 GiB)` */
export function volumeText({ id, type, disk, sizeBytes }: ObservedVolume): string {
  if (type === 'directory') return `the directory ${id}`;
  return `${id}${disk === undefined ? '' : ` on ${disk}`}${sizeBytes === undefined ? '' : ` with ${gigabytes(BigInt(sizeBytes))}`}`;
}

/** A declared volume in the form of step arguments. `wantedIn` converts it back. */
export type VolumeArguments = {
  volume: string;
  document: string;
  /** Only for a user volume. */
  type?: DeclaredVolume['type'];
  grow: boolean;
  encrypted: boolean;
  mounts: boolean;
  minSizeBytes?: number;
  maxSizeBytes?: number;
  filesystem?: string;
  /** The device name at the time of the plan. Only the planner may compare it: a reboot can change it. */
  disk?: string;
  /** An earlier step frees the space, or sends the document, without which this volume has failed so far. */
  getsRoom?: true;
};

export function volumeArguments({ volume, disk, change }: VolumeNeed): VolumeArguments {
  return {
    volume: volume.id,
    document: volume.document,
    type: volume.kind === 'user' ? volume.type : undefined,
    grow: volume.grow || change?.kind === 'grow',
    encrypted: volume.isEncrypted,
    mounts: volume.kind === 'user' || volume.kind === 'existing',
    minSizeBytes: volume.minSizeBytes === undefined ? undefined : Number(volume.minSizeBytes),
    maxSizeBytes: volume.maxSizeBytes === undefined ? undefined : Number(volume.maxSizeBytes),
    filesystem: volume.filesystem,
    disk,
  };
}

export function wantedIn({ args }: Step<VolumeArguments>): WantedVolume {
  const { volume, minSizeBytes, maxSizeBytes, filesystem } = args;
  return {
    id: volume,
    type: args.type,
    grow: args.grow,
    isEncrypted: args.encrypted,
    minSizeBytes: typeof minSizeBytes === 'number' ? BigInt(minSizeBytes) : undefined,
    maxSizeBytes: typeof maxSizeBytes === 'number' ? BigInt(maxSizeBytes) : undefined,
    filesystem: typeof filesystem === 'string' ? filesystem : undefined,
  };
}

/** Returns the required change if a ready volume must be recreated to match its document. */
export function whyNotAsDeclared(
  present: ObservedVolume,
  wanted: WantedVolume,
): Extract<VolumeChange, { readonly kind: 'destroys' }> | undefined {
  const [change] = planVolumeChanges([toPresentVolume(present)], [wanted], { role: 'worker', talos: 'v1.13.0' });
  return change?.kind === 'destroys' ? change : undefined;
}

function requiredChange(present: ObservedVolume, wanted: WantedVolume, node: VolumeOwner): VolumeChange | undefined {
  // A volume that has no partition yet can still be created as declared. An offline plan may not know the size of one that is ready.
  const isCreated = present.disk !== undefined && (present.sizeBytes !== undefined || present.phase === 'ready');
  const isRetyped = (storedType(present) ?? wanted.type) !== wanted.type;
  if (!isCreated && !isRetyped) return undefined;

  return planVolumeChanges([toPresentVolume(present)], [wanted], node)[0];
}

/** The disks that match a volume's selector on this machine; undefined if unknown. Talos uses the first matching disk with enough space. */
export function matchingDisks(
  { match, kind }: DeclaredVolume,
  { facts }: NodeObservation,
): readonly string[] | undefined {
  const disks = valueOf(facts.disks);
  const system = valueOf(facts.systemDisk);
  if (kind === 'system' && match === undefined) return system == null ? undefined : [system.devPath];
  if (match === undefined || disks === undefined) return undefined;
  if (system === undefined && match.includes('system_disk')) return undefined;

  const resolved = resolveDiskSelector(match, {
    disks,
    systemDisk: system === undefined ? undefined : (system?.devPath ?? null),
  });

  switch (resolved.kind) {
    case 'one':
      return [resolved.disk.devPath];
    case 'many':
      return resolved.disks.map(({ devPath }) => devPath);
    case 'none':
      return [];
    case 'unknown':
      return undefined;
  }
}

function toWantedVolume(volume: DeclaredVolume): WantedVolume {
  return {
    id: volume.id,
    type: volume.type,
    // Ichor adds `grow` where that saves the data.
    grow: volume.grow || hasFixedSize(volume),
    isEncrypted: volume.isEncrypted,
    minSizeBytes: volume.minSizeBytes,
    maxSizeBytes: volume.maxSizeBytes,
    filesystem: volume.filesystem,
  };
}

function toPresentVolume(volume: ObservedVolume): PresentVolume {
  return {
    id: volume.id,
    type: storedType(volume),
    sizeBytes: volume.sizeBytes ? BigInt(volume.sizeBytes) : undefined,
    isEncrypted: volume.isEncrypted,
    filesystem: volume.filesystem,
    freeBehindBytes: volume.freeBehindBytes === undefined ? undefined : BigInt(volume.freeBehindBytes),
  };
}
