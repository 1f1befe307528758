/**
 * Images on EPHEMERAL, and what the kubelet does when they fill it (kubernetes/kubernetes pkg/kubelet/images/image_gc_manager.go,
 * pkg/kubelet/eviction; Talos leaves the defaults as they are).
 */
import { GIB } from './disks.ts';

/** In per cent of the file system. With less than 15 % free (`imagefs.available`) the node has DiskPressure; looked at every ten seconds. */
export const EVICTION_LINE_PERCENT = 85n;

/**
 * By default the kubelet clears unused images at that very line, and looks only every five minutes: DiskPressure is always first. These let it
 * clear them well before.
 */
export const EARLY_IMAGE_CLEARING = { imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 55 } as const;

/** Space on EPHEMERAL that a node needs by itself: its own images, logs, etcd. An estimate. */
const NODE_OWN_BYTES = 2n * GIB;

export interface ImageRoom {
  /** Used bytes from which on the kubelet evicts. */
  readonly evictionBytes: bigint;
  /** An image lies there twice while it is pulled: packed, and unpacked beside it. */
  readonly largestImageBytes: bigint;
}

export function imageRoom(ephemeralBytes: bigint): ImageRoom {
  const evictionBytes = (ephemeralBytes * EVICTION_LINE_PERCENT) / 100n;
  const free = evictionBytes - NODE_OWN_BYTES;
  return { evictionBytes, largestImageBytes: free > 0n ? free / 2n : 0n };
}
