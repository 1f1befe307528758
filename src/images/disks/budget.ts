/**
 * Computes a disk's layout to the byte: system partitions, EPHEMERAL, then volumes in Talos' creation order (non-growing first, then by
 * smaller maximum, then by name).
 */
import { binarySize, gigabytes } from '../../base/byte-size.ts';
import {
  EPHEMERAL_MIN_BYTES,
  GPT_HEAD_BYTES,
  GPT_TAIL_BYTES,
  systemPartitions,
  VOLUME_DEFAULT_MIN_BYTES,
  XFS_MIN_BYTES,
  type BootLayout,
} from '../../catalog/disks.ts';
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import { relativeBytes } from '../../spec/size.ts';

export interface BudgetRequest {
  readonly diskSizeBytes: bigint;
  /** Present on the disk that Talos is installed on; `talos` is the version that installed it. */
  readonly system?: { readonly talos: string; readonly layout: BootLayout; readonly ephemeral?: VolumeSize };
  /** True if EPHEMERAL is not on the system disk. */
  readonly isEphemeralElsewhere?: boolean;
  readonly volumes: readonly BudgetVolume[];
}

export interface VolumeSize {
  readonly minSizeBytes?: bigint;
  /** Without a maximum, the volume takes all free space. */
  readonly maxSizeBytes?: bigint;
  /** `60%` or `-100GiB`, relative to the free space when the volume is created. */
  readonly relativeMaxSize?: string;
  readonly grow?: boolean;
}

export interface BudgetVolume extends VolumeSize {
  /** The volume name, without the `u-` prefix of its partition label. */
  readonly name: string;
}

export interface BudgetPartition {
  /** `EFI`, `EPHEMERAL`, `u-data`. */
  readonly label: string;
  readonly kind: 'system' | 'ephemeral' | 'volume';
  /** The allocated size. */
  readonly sizeBytes: bigint;
  /** The required size. Exceeds `sizeBytes` if the partition does not fit. */
  readonly neededBytes: bigint;
}

export interface DiskBudget {
  readonly diskSizeBytes: bigint;
  /** The space that the GPT occupies at both ends of the disk. */
  readonly overheadBytes: bigint;
  readonly partitions: readonly BudgetPartition[];
  readonly freeBytes: bigint;
  readonly fits: boolean;
  /** The shortfall, or 0 if all partitions fit. */
  readonly overByBytes: bigint;
  readonly findings: readonly BudgetFinding[];
}

export interface BudgetFinding {
  readonly severity: 'error' | 'warning' | 'notice';
  readonly rule: RuleId;
  readonly message: string;
  readonly hint?: string;
}

export function planDiskBudget(request: BudgetRequest): DiskBudget {
  const overheadBytes = GPT_HEAD_BYTES + GPT_TAIL_BYTES;
  const wants = [
    ...systemPartitionRequests(request).filter(({ kind }) => kind !== 'ephemeral' || !request.isEphemeralElsewhere),
    ...request.volumes.toSorted(inTalosOrder).map(volumePartitionRequest),
  ];
  const needed = wants.reduce((sum, { neededBytes }) => sum + neededBytes, overheadBytes);
  const partitions: BudgetPartition[] = [];
  let left = request.diskSizeBytes - overheadBytes;

  for (const want of wants) {
    const available = left > 0n ? left : 0n;
    const { wanted = available } = want;
    const maxBytes = typeof wanted === 'string' ? largest(want.neededBytes, relativeBytes(wanted, available)) : wanted;
    const size = maxBytes > available ? available : maxBytes;
    partitions.push({ label: want.label, kind: want.kind, neededBytes: want.neededBytes, sizeBytes: size });
    left -= size;
  }

  const total = needed > request.diskSizeBytes ? needed - request.diskSizeBytes : 0n;
  const starved = partitions.filter(({ sizeBytes, neededBytes }) => sizeBytes < neededBytes);
  const fits = total === 0n && starved.length === 0;
  const overByBytes =
    total > 0n ? total : starved.reduce((sum, { sizeBytes, neededBytes }) => sum + neededBytes - sizeBytes, 0n);
  const budget = {
    diskSizeBytes: request.diskSizeBytes,
    overheadBytes,
    partitions,
    freeBytes: left > 0n ? left : 0n,
    fits,
    overByBytes,
  };

  return { ...budget, findings: findingsOf(request, { ...budget, findings: [] }, wants) };
}

interface PartitionRequest {
  readonly label: string;
  readonly kind: BudgetPartition['kind'];
  readonly neededBytes: bigint;
  readonly minBytes: bigint;
  /** Bytes, or a relative size. Undefined: all remaining space. */
  readonly wanted: bigint | string | undefined;
}

function systemPartitionRequests({ system }: BudgetRequest): readonly PartitionRequest[] {
  if (system === undefined) return [];

  const { talos, layout, ephemeral = {} } = system;
  const minimum = ephemeral.minSizeBytes ?? EPHEMERAL_MIN_BYTES;

  return [
    ...systemPartitions(talos, layout).map(({ label, sizeBytes }): PartitionRequest => ({
      label,
      kind: 'system',
      neededBytes: sizeBytes,
      minBytes: sizeBytes,
      wanted: sizeBytes,
    })),
    {
      label: 'EPHEMERAL',
      kind: 'ephemeral',
      neededBytes: largest(minimum, ephemeral.maxSizeBytes),
      minBytes: minimum,
      wanted: ephemeral.maxSizeBytes ?? ephemeral.relativeMaxSize,
    },
  ];
}

/** Treats a volume's maximum size as required, because Talos silently creates a smaller volume if space is short. */
function volumePartitionRequest({ name, minSizeBytes, maxSizeBytes, relativeMaxSize }: BudgetVolume): PartitionRequest {
  return {
    label: `u-${name}`,
    kind: 'volume',
    neededBytes: largest(minSizeBytes ?? VOLUME_DEFAULT_MIN_BYTES, maxSizeBytes),
    minBytes: minSizeBytes ?? VOLUME_DEFAULT_MIN_BYTES,
    wanted: maxSizeBytes ?? relativeMaxSize,
  };
}

function largest(minimum: bigint, maximum: bigint | undefined): bigint {
  return maximum !== undefined && maximum > minimum ? maximum : minimum;
}

function inTalosOrder(left: BudgetVolume, right: BudgetVolume): number {
  if ((left.grow === true) !== (right.grow === true)) return left.grow === true ? 1 : -1;

  const a = left.maxSizeBytes;
  const b = right.maxSizeBytes;
  if (a !== b) {
    if (a === undefined || b === undefined) return a === undefined ? 1 : -1;
    return a < b ? -1 : 1;
  }

  return left.name < right.name ? -1 : 1;
}

function findingsOf(
  request: BudgetRequest,
  budget: DiskBudget,
  wants: readonly PartitionRequest[],
): readonly BudgetFinding[] {
  const findings: BudgetFinding[] = [];
  const openEphemeral =
    wants.some(({ kind, wanted }) => kind === 'ephemeral' && wanted === undefined) && request.volumes.length > 0;

  if (openEphemeral) {
    findings.push({
      ...byRule('ephemeral-takes-all'),
      message: 'EPHEMERAL has no maxSize and takes the whole disk before any volume is created',
      hint: 'Set maxSize in a VolumeConfig named EPHEMERAL.',
    });
  } else if (!budget.fits) {
    const sum = wants.reduce((total, { neededBytes }) => total + neededBytes, budget.overheadBytes);
    // Talos makes a volume smaller than its maximum without an error, but never smaller than its minimum.
    const isStarved = budget.partitions.some(({ sizeBytes }, index) => sizeBytes < (wants[index]?.minBytes ?? 0n));
    findings.push({
      severity: isStarved ? 'error' : 'warning',
      rule: 'disk-over-committed',
      message: `the partitions need ${gigabytes(sum)}, which is ${gigabytes(budget.overByBytes)} more than the disk's ${gigabytes(budget.diskSizeBytes)}`,
      hint: shrinkHint(budget),
    });
  }

  // A small minimum does no harm where the disk has room. A volume below its minimum is not created at all.
  for (const [index, { label, kind, sizeBytes }] of budget.partitions.entries()) {
    if (kind !== 'volume' || sizeBytes >= XFS_MIN_BYTES || sizeBytes < (wants[index]?.minBytes ?? 0n)) continue;
    findings.push({
      ...byRule('volume-below-xfs'),
      message: `${label} gets only ${binarySize(Number(sizeBytes))}. Below ${binarySize(Number(XFS_MIN_BYTES))}, XFS is created with an unsupported option`,
      hint: 'Give the volume more room.',
    });
  }

  const inverted = [
    ...request.volumes,
    ...(request.system?.ephemeral === undefined ? [] : [{ ...request.system.ephemeral, name: 'EPHEMERAL' }]),
  ].filter(
    ({ minSizeBytes, maxSizeBytes }) =>
      minSizeBytes !== undefined && maxSizeBytes !== undefined && minSizeBytes > maxSizeBytes,
  );

  for (const { name } of inverted)
    findings.push({
      ...byRule('volume-sizes-inverted'),
      message: `${name} has a minSize above its maxSize`,
    });

  return findings;
}

function shrinkHint({ partitions, overByBytes }: DiskBudget): string {
  const volume = partitions
    .filter(({ kind }) => kind === 'volume')
    .toSorted((left, right) => (left.neededBytes > right.neededBytes ? 1 : -1))[0];
  if (volume === undefined || volume.neededBytes <= overByBytes)
    return 'Use a larger disk, or reduce the size of EPHEMERAL.';
  return `Reduce ${volume.label} to ${gigabytes(volume.neededBytes - overByBytes)} or less.`;
}
