/**
 * Images on EPHEMERAL, and what the kubelet does when they fill it (kubernetes/kubernetes pkg/kubelet/images/image_gc_manager.go,
 * pkg/kubelet/eviction; Talos leaves the defaults as they are).
 */
import { GIB } from './disks.ts';

/**
 * The disk usage, in percent, at which the kubelet reports DiskPressure (`imagefs.available` below 15 %). The kubelet checks every ten
 * seconds.
 */
export const EVICTION_THRESHOLD_PERCENT = 85n;

/**
 * By default, image GC starts at the eviction threshold and runs only every five minutes, so DiskPressure comes first. These settings start it
 * well before.
 */
export const EARLY_IMAGE_CLEARING = { imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 55 } as const;

/** Space on EPHEMERAL that a node needs by itself: its own images, logs, etcd. An estimate. */
const NODE_OWN_BYTES = 2n * GIB;

export interface ImageRoom {
  /** The disk usage at which the kubelet starts evicting. */
  readonly evictionBytes: bigint;
  /** A pull needs room for two copies of the image: compressed and unpacked. */
  readonly largestImageBytes: bigint;
}

export function imageRoom(ephemeralBytes: bigint): ImageRoom {
  const evictionBytes = (ephemeralBytes * EVICTION_THRESHOLD_PERCENT) / 100n;
  const free = evictionBytes - NODE_OWN_BYTES;
  return { evictionBytes, largestImageBytes: free > 0n ? free / 2n : 0n };
}
