/**
 * Plans the changes from a node's current volumes to the wanted ones. Talos can grow a volume into the free space after it, but never shrinks,
 * moves, encrypts or reformats an existing one.
 */
import { gigabytes } from '../../base/byte-size.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { isProvisioned } from '../../talos/volume-ids.ts';

/**
 * An existing volume, from `VolumeStatuses` and the partition table. Unreported fields are undefined, and never cause the volume to be
 * recreated.
 */
export interface PresentVolume {
  /** Volume id, which is the partition label: `u-data`, `EPHEMERAL`. */
  readonly id: string;
  readonly type?: string;
  readonly sizeBytes: bigint | undefined;
  readonly filesystem?: string;
  readonly isEncrypted: boolean | undefined;
  /** Free space directly after the partition. */
  readonly freeBehindBytes?: bigint;
}

export interface WantedVolume {
  readonly id: string;
  readonly type?: string;
  readonly minSizeBytes?: bigint;
  readonly maxSizeBytes?: bigint;
  readonly grow: boolean;
  readonly filesystem?: string;
  readonly isEncrypted: boolean;
}

export interface VolumeOwner {
  readonly role: 'controlplane' | 'worker';
  readonly talos: string;
  /** True if this is the only control plane. No other node has the etcd data, so etcd must be restored from a snapshot. */
  readonly isAlone?: boolean;
}

export type VolumeChange =
  | { readonly kind: 'create'; readonly id: string; readonly text: string }
  /** The volume grows at the next boot and keeps its data. */
  | { readonly kind: 'grow'; readonly id: string; readonly text: string }
  /** The volume's data is lost, so the user must confirm with its name. */
  | {
      readonly kind: 'destroys';
      readonly id: string;
      readonly text: string;
      readonly reasons: readonly string[];
      /** The only reason is that the volume is too small, and cannot grow. */
      readonly isTooSmall?: true;
      readonly procedure: readonly string[];
    }
  /** No longer wanted: its document is removed, and its data stays on the disk until it is wiped by name. */
  | { readonly kind: 'leave'; readonly id: string; readonly text: string };

/** Lists changes in the order of `wanted`, then volumes that are no longer declared. Unchanged volumes are omitted. */
export function planVolumeChanges(
  present: readonly PresentVolume[],
  wanted: readonly WantedVolume[],
  node: VolumeOwner,
): readonly VolumeChange[] {
  const changes: VolumeChange[] = [];
  for (const want of wanted) {
    const now = present.find(({ id }) => id === want.id);
    const change = now === undefined ? planCreation(want) : planVolumeChange(now, want, node);
    if (change !== undefined) changes.push(change);
  }

  const wantedIds = new Set(wanted.map(({ id }) => id));
  const leftOver = present.filter(({ id }) => isProvisioned(id) && !wantedIds.has(id));

  return [
    ...changes,
    ...leftOver.map(({ id }): VolumeChange => ({
      kind: 'leave',
      id,
      text: `${id} is no longer declared: it is unmounted, but its data and partition remain until it is wiped by name`,
    })),
  ];
}

function planCreation({ id, minSizeBytes, maxSizeBytes }: WantedVolume): VolumeChange {
  const size = maxSizeBytes ?? minSizeBytes;
  return {
    kind: 'create',
    id,
    text: `${id} is created${size === undefined ? '' : ` with ${gigabytes(size)}`}`,
  };
}

/** Talos leaves a partition alone unless it can gain more than this. */
const MIN_GROWTH_BYTES = 2n ** 20n;

function planVolumeChange(now: PresentVolume, want: WantedVolume, node: VolumeOwner): VolumeChange | undefined {
  const reasons = reasonsToRecreate(now, want);
  if (reasons.length > 0)
    return {
      kind: 'destroys',
      id: now.id,
      text: `destroys ${now.id}: ${reasons.join('; ')}`,
      reasons,
      isTooSmall: reasons.length === 1 && reasons[0] === whyTooSmall(now, want) ? true : undefined,
      procedure: recreateProcedure(now.id, node),
    };

  const target = want.maxSizeBytes;
  if (!want.grow || now.sizeBytes === undefined || (target !== undefined && target <= now.sizeBytes)) return undefined;
  if (now.freeBehindBytes === undefined && isClearlyAbove(want.minSizeBytes ?? 0n, now.sizeBytes)) {
    const text = `${now.id} is below its minimum size, and grows at the next boot if there is free space directly after it. If it does not, \`ichor wipe NODE VOLUME\` recreates it`;
    return { kind: 'grow', id: now.id, text };
  }

  const free = now.freeBehindBytes ?? 0n;
  const reached = target !== undefined && target < now.sizeBytes + free ? target : now.sizeBytes + free;
  if (reached - now.sizeBytes <= MIN_GROWTH_BYTES) return undefined;

  return {
    kind: 'grow',
    id: now.id,
    text: `${now.id} grows at the next boot, from ${gigabytes(now.sizeBytes)} to ${gigabytes(reached)}`,
  };
}

/** Allows a tolerance of 0.1 % for alignment and relative sizes. */
export function isClearlyAbove(sizeBytes: bigint, limit: bigint): boolean {
  return sizeBytes > limit + limit / 1000n;
}

function reasonsToRecreate(now: PresentVolume, want: WantedVolume): readonly string[] {
  if (isKnownToDiffer(now.type, want.type))
    return [`it changes from a ${now.type} to a ${want.type}, and Talos moves no data`];
  if (now.type === 'directory') return [];

  return [
    whyWrongSize(now, want),
    isKnownToDiffer(now.isEncrypted, want.isEncrypted) &&
      (want.isEncrypted ? 'encryption is being enabled' : 'encryption is being disabled'),
    isKnownToDiffer(now.filesystem, want.filesystem) &&
      `its filesystem changes from ${now.filesystem} to ${want.filesystem}`,
  ].filter((reason) => typeof reason === 'string');
}

function isKnownToDiffer<T extends string | boolean>(present: T | undefined, wanted: T | undefined): boolean {
  return present !== wanted && [present, wanted].every((value) => value !== undefined && value !== '');
}

function whyWrongSize(now: PresentVolume, want: WantedVolume): string | undefined {
  const { sizeBytes } = now;
  const { maxSizeBytes: max } = want;
  if (sizeBytes !== undefined && max !== undefined && isClearlyAbove(sizeBytes, max))
    return `it has ${gigabytes(sizeBytes)}, above the maximum of ${gigabytes(max)}, and Talos never shrinks a partition`;

  return whyTooSmall(now, want);
}

function whyTooSmall({ sizeBytes, freeBehindBytes }: PresentVolume, want: WantedVolume): string | undefined {
  if (sizeBytes === undefined) return undefined;

  const { minSizeBytes: min, grow } = want;
  const growth = grow ? freeBehindBytes : 0n;
  if (min === undefined || growth === undefined || !isClearlyAbove(min, sizeBytes + growth)) return undefined;
  return `it has ${gigabytes(sizeBytes)}, below the minimum of ${gigabytes(min)}, and ${grow ? 'there is not enough free space that it can grow into' : 'it does not grow'}`;
}

/** The reset erases EPHEMERAL with the only copy of etcd, and the restore makes the volume as the file declares it. */
const THROUGH_BACKUP = ['ichor backup', 'ichor reset NAME --no-graceful', 'ichor restore FILE'];

/** Manual steps to recreate a volume, with the placeholders `NAME`, `NODE` and `PARTITION`. Ichor takes the same steps when it does the work. */
export function recreateProcedure(id: string, node: VolumeOwner): readonly string[] {
  if (id !== 'EPHEMERAL')
    return [
      `move the workloads that use ${id} off the node`,
      `talosctl -n NODE edit machineconfig --mode no-reboot, and remove the document of ${id}: Talos unmounts the volume`,
      'talosctl -n NODE wipe disk PARTITION --drop-partition',
      'ichor apply: Talos recreates the volume',
    ];

  if (node.isAlone === true && resetDropsPartitions(node.talos)) return THROUGH_BACKUP;

  const begin = node.isAlone === true ? ['talosctl -n NODE etcd snapshot db.snapshot'] : stepsBeforeReset(node);
  return [
    ...begin,
    ...(resetDropsPartitions(node.talos) ? RESET_EPHEMERAL : dropFromMaintenance(node)),
    ...stepsAfterReset(node),
  ];
}

/** Manual steps to wipe a volume without resizing it. For EPHEMERAL, a reset by label is enough on every version. */
export function wipeProcedure(id: string, node: VolumeOwner): readonly string[] {
  if (id !== 'EPHEMERAL') return recreateProcedure(id, node);
  // Always use the 1.12 procedure: whether a reset drops the partition only matters for resizing.
  return recreateProcedure(id, { ...node, talos: 'v1.12.0' }).filter((line) => !line.includes('edit machineconfig'));
}

function stepsBeforeReset({ role, talos }: VolumeOwner): readonly string[] {
  const quorumCheck = role === 'controlplane' ? ['check that etcd keeps its quorum when this node leaves'] : [];
  // A graceful reset drains the node and leaves etcd by itself.
  if (resetDropsPartitions(talos)) return quorumCheck;
  return ['drain the node', ...quorumCheck, ...(role === 'controlplane' ? ['talosctl -n NODE etcd leave'] : [])];
}

const RESET_EPHEMERAL = [
  'talosctl -n NODE edit machineconfig --mode no-reboot, and give EPHEMERAL the settings that `ichor render` writes',
  'talosctl -n NODE reset --graceful --reboot --system-labels-to-wipe EPHEMERAL',
];

/** Before 1.12 a wiped partition keeps its size. It must be dropped in maintenance mode, while it is unused. */
function dropFromMaintenance({ isAlone = false }: VolumeOwner): readonly string[] {
  return [
    'talosctl -n NODE reset --graceful=false --reboot --system-labels-to-wipe STATE --system-labels-to-wipe EPHEMERAL',
    'in maintenance: talosctl -n ADDRESS wipe disk PARTITION --drop-partition --insecure',
    isAlone
      ? 'apply the config from `ichor export configs`: talosctl -n ADDRESS apply-config --insecure --file FILE'
      : 'ichor apply: the node gets its config, and Talos recreates the partition',
  ];
}

function stepsAfterReset({ role, isAlone = false }: VolumeOwner): readonly string[] {
  // Restore the snapshot first, because `ichor apply` bootstraps a new etcd if it finds none.
  if (isAlone) return ['before any `ichor apply`: talosctl -n NODE bootstrap --recover-from=db.snapshot'];
  return [
    role === 'controlplane'
      ? 'wait until the node is a voting etcd member again'
      : 'wait until the node is Ready again',
  ];
}

/** From 1.12 on a reset by label drops the partition (siderolabs/talos pull request 12207). */
export function resetDropsPartitions(talos: string): boolean {
  return isAtLeastMinor(talos, '1.12');
}
