/**
 * Image usage of EPHEMERAL, and the kubelet's reaction (kubernetes/kubernetes pkg/kubelet/images/image_gc_manager.go, eviction/). The kubelet
 * checks for less than 15 % free every ten seconds, but collects images only every five minutes. So DiskPressure comes first unless the
 * collection threshold is set below its default.
 */
import { at, numberAt, textAt, type Tree } from './tree.ts';
import type { Machine } from './state.ts';
import { findPartition } from './volumes.ts';

/** The images that a fault adds to EPHEMERAL. */
export interface ImageLoad {
  /** The total size of images that no container uses. */
  readonly unusedBytes: number;
  /** An image being pulled. It takes twice its size until it is unpacked. */
  readonly pulling: { readonly image: string; readonly sizeBytes: number } | undefined;
  readonly since: number;
}

/** The assumed base usage of EPHEMERAL: system images, logs and etcd. */
const BASE_USAGE_BYTES = 2 * 2 ** 30;
const EVICTION_PERCENT = 85;

export interface ImageSpace {
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly isUnderPressure: boolean;
}

export function imageSpace(machine: Machine): ImageSpace {
  const sizeBytes = findPartition(machine, 'EPHEMERAL')?.partition.size ?? 0;
  const { unusedBytes = 0, pulling } = machine.imageLoad ?? {};
  const needed = BASE_USAGE_BYTES + 2 * (pulling?.sizeBytes ?? 0);
  const { high, low, eviction } = imageThresholds(machine.run?.config?.facts.documents ?? []);
  const isCleared = high < EVICTION_PERCENT && needed + unusedBytes >= (sizeBytes * high) / 100;
  const kept = isCleared ? Math.max(0, Math.min(unusedBytes, (sizeBytes * low) / 100 - needed)) : unusedBytes;
  const usedBytes = Math.min(sizeBytes, needed + kept);

  return { sizeBytes, usedBytes, isUnderPressure: usedBytes > (sizeBytes * eviction) / 100 };
}

/** The thresholds of the image garbage collection and of eviction, in used per cent of the file system. */
function imageThresholds(documents: readonly Tree[]): Readonly<Record<'high' | 'low' | 'eviction', number>> {
  const configs = documents.map((document) =>
    at(document, 'kind') === 'KubeletConfig'
      ? at(document, 'config')
      : at(document, 'machine', 'kubelet', 'extraConfig'),
  );
  const last = (key: string): number | undefined =>
    configs.map((config) => numberAt(config, key)).findLast((value) => value !== undefined);
  const free = configs.map((config) => textAt(config, 'evictionHard', 'nodefs.available')).findLast(Boolean);

  return {
    high: last('imageGCHighThresholdPercent') ?? 85,
    low: last('imageGCLowThresholdPercent') ?? 80,
    eviction: Math.min(EVICTION_PERCENT, free?.endsWith('%') === true ? 100 - Number.parseFloat(free) : 100),
  };
}
