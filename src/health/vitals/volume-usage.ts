/** How full the volumes are, and when one will be full at its current rate. Pure. */
import type { NodeEvidence } from '../evidence.ts';
import { serverOf } from './mount-table.ts';
import type { VitalFacts, VolumeMount } from './vitals.ts';

export interface VolumeUsage {
  /** A node that has mounted it. */
  readonly node: string;
  /** A PVC as `NAMESPACE/NAME`, or the path of one of the node's own volumes. */
  readonly volume: string;
  /** The NFS, SMB or CephFS server that holds it. */
  readonly server?: string;
  readonly sizeBytes: number;
  readonly availableBytes: number;
}

/** One entry for each writable file system. The PVCs that share one, as on an NFS export, go by the first of their names. */
export function volumeUsageOf(
  nodes: readonly NodeEvidence[],
  claimed: VitalFacts['claimedVolumes'],
): readonly VolumeUsage[] {
  const nameOf = ({ of, path }: VolumeMount): string =>
    of === undefined ? path : (claimed[of.volume]?.claim ?? of.volume);
  const all = nodes
    // A container's folders only show the disk of its host.
    .filter(({ isContainer }) => !isContainer)
    .flatMap(({ name: node, vitals }) =>
      (vitals?.mounts ?? []).flatMap((mount) => {
        const { source, sizeBytes = 0, availableBytes = 0, isReadOnly } = mount;
        if (sizeBytes === 0 || isReadOnly) return [];

        const server = serverOf(source);
        const key = server === undefined ? `${node} ${source}` : `${server} ${sizeBytes}`;

        return { key, source, usage: { node, volume: nameOf(mount), server, sizeBytes, availableBytes } };
      }),
    )
    // A path sorts before a PVC, so a local volume counts as the node's file system that holds it.
    .toSorted((left, right) => (left.usage.volume < right.usage.volume ? -1 : 1));

  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((alike) =>
    alike.filter((one) => alike.find((other) => isSameFileSystem(one, other)) === one).map(({ usage }) => usage),
  );
}

interface Measured {
  readonly source: string;
  readonly usage: VolumeUsage;
}

/**
 * For two mounts with the same server and size. Directories of one export have the same free space, apart from what was written between the
 * measurements. Volumes with equal quotas, as on CephFS or ZFS, each have their own.
 */
function isSameFileSystem(one: Measured, other: Measured): boolean {
  const difference = Math.abs(one.usage.availableBytes - other.usage.availableBytes);

  return one.source === other.source || difference <= one.usage.sizeBytes / 100;
}

export function usedBytes({ sizeBytes, availableBytes }: VolumeUsage): number {
  return sizeBytes - availableBytes;
}

export function percentUsed(usage: VolumeUsage): number {
  return Math.floor((100 * usedBytes(usage)) / usage.sizeBytes);
}

/** Names a volume in a watcher's history. A PVC keeps its key when its pod moves. */
export function usageKey({ node, volume }: VolumeUsage): string {
  return volume.startsWith('/') ? `${node}:${volume}` : volume;
}

export interface UsageSample {
  readonly at: number;
  readonly usedBytes: number;
}

const MINUTE_MS = 60_000;

/**
 * How long the growth must have been steady, and how far it is then extrapolated. A download of a few minutes says little about the next day,
 * so the horizon grows with the evidence. EPHEMERAL grows for minutes whenever a node pulls images, as after a drain or when it joins.
 */
const FORECASTS: readonly {
  readonly windowMs: number;
  readonly horizonMs: number;
  readonly ephemeralHorizonMs?: number;
}[] = [
  { windowMs: 3 * MINUTE_MS, horizonMs: 2 * 60 * MINUTE_MS, ephemeralHorizonMs: 15 * MINUTE_MS },
  { windowMs: 12 * MINUTE_MS, horizonMs: 8 * 60 * MINUTE_MS },
  { windowMs: 36 * MINUTE_MS, horizonMs: 24 * 60 * MINUTE_MS },
];

/** The samples that a forecast can need. */
export const SAMPLES_KEPT_MS = 60 * MINUTE_MS;

/** When the volume will be full. Undefined unless that is within the horizon. `samples` are in order, and end with the present. */
export function forecastFullAt(
  samples: readonly UsageSample[],
  { volume, availableBytes }: VolumeUsage,
): number | undefined {
  const now = samples.at(-1)?.at ?? 0;

  for (const { windowMs, horizonMs, ephemeralHorizonMs = horizonMs } of FORECASTS) {
    const rate = steadyRate(samples, windowMs);
    const limitMs = volume === '/var' ? ephemeralHorizonMs : horizonMs;
    if (rate > 0 && availableBytes / rate <= limitMs) return now + availableBytes / rate;
  }

  return undefined;
}

/** In bytes per millisecond: the lowest rate in the three thirds of the window, so that a single burst does not count. */
function steadyRate(samples: readonly UsageSample[], windowMs: number): number {
  const rates: number[] = [];
  let end = samples.at(-1);

  while (rates.length < 3) {
    // Samples come about once a minute, and not on the second.
    const latest = (end?.at ?? 0) - (0.9 * windowMs) / 3;
    const start = samples.findLast(({ at }) => at <= latest);
    if (start === undefined || end === undefined) return 0;

    rates.push((end.usedBytes - start.usedBytes) / (end.at - start.at));
    end = start;
  }

  return Math.min(...rates);
}
