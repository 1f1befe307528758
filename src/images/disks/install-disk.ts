/** Checks that a node's current or future install disk is large enough for the node's role. */
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { GIB, INSTALL_DISK_DOCUMENTED_BYTES, INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { EARLY_IMAGE_CLEARING, imageRoom } from '../../catalog/image-space.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { describeDisk, type DiskFacts } from './disk.ts';

export interface InstallDiskUse {
  readonly disk: DiskFacts;
  /** Workers, and control planes with `scheduling: true`. */
  readonly hasWorkloads: boolean;
  /** The space for EPHEMERAL on the disk, which holds the images. */
  readonly ephemeralBytes: bigint;
  /** True if the kubelet is configured to delete unused images before the disk fills up. */
  readonly clearsImages?: boolean;
  /** Whether volumes of workloads (Longhorn and the like) share the disk. */
  readonly holdsStorage?: boolean;
}

/**
 * Based on operators' reports: a 32 GB worker evicted an image during its pull, and a 64 GiB Longhorn worker lost all replicas to
 * DiskPressure.
 */
const RECOMMENDED_BYTES = { controlPlane: 20n * GIB, workloads: 48n * GIB, storage: 100n * GIB } as const;
/** The part of a recommended disk size that EPHEMERAL does not get. */
const SYSTEM_BYTES = 3n * GIB;

export function lintInstallDiskSize(use: InstallDiskUse): readonly CatalogFinding[] {
  const size = BigInt(use.disk.sizeBytes);
  if (size < INSTALL_DISK_MIN_BYTES) {
    return [
      {
        ...byRule('install-disk-too-small'),
        message: `${describeDisk(use.disk)} is too small: Talos needs at least ${decimalAndBinarySize(INSTALL_DISK_MIN_BYTES)}`,
      },
    ];
  }

  if (size < INSTALL_DISK_DOCUMENTED_BYTES) {
    return [
      {
        ...byRule('install-disk-small'),
        message: `${describeDisk(use.disk)} is below the ${decimalAndBinarySize(INSTALL_DISK_DOCUMENTED_BYTES)} that the documentation asks for`,
      },
    ];
  }

  return [...lintImages(use), ...lintStorage(use)].slice(0, 1);
}

function lintImages({ disk, hasWorkloads, ephemeralBytes }: InstallDiskUse): readonly CatalogFinding[] {
  const wanted = hasWorkloads ? RECOMMENDED_BYTES.workloads : RECOMMENDED_BYTES.controlPlane;
  if (ephemeralBytes >= wanted - SYSTEM_BYTES) return [];

  const { evictionBytes, largestImageBytes } = imageRoom(ephemeralBytes);
  const isCapped = BigInt(disk.sizeBytes) >= wanted;

  return [
    {
      ...byRule('install-disk-tight'),
      message:
        `${describeDisk(disk)} may be too small for the images of ${hasWorkloads ? 'workloads' : 'a control plane'}: EPHEMERAL gets ${decimalAndBinarySize(ephemeralBytes)}, the kubelet starts evicting at ` +
        `${decimalAndBinarySize(evictionBytes)}, and an image needs twice its size during a pull, so an image above ${decimalAndBinarySize(largestImageBytes)} is evicted before it runs`,
      hint: isCapped
        ? `Give EPHEMERAL a maxSize of ${decimalAndBinarySize(wanted - SYSTEM_BYTES)} or more.`
        : `Use a disk of ${decimalAndBinarySize(wanted)} or more.`,
    },
  ];
}

function lintStorage({ disk, holdsStorage, clearsImages }: InstallDiskUse): readonly CatalogFinding[] {
  if (holdsStorage !== true || clearsImages === true || BigInt(disk.sizeBytes) >= RECOMMENDED_BYTES.storage) return [];

  const thresholds = Object.entries(EARLY_IMAGE_CLEARING).map(([key, value]) => `${key}: ${value}`);
  return [
    {
      ...byRule('install-disk-tight'),
      message: `${describeDisk(disk)} may be too small for a node with storage: unused images are not deleted until DiskPressure begins, and under DiskPressure Longhorn uses none of the node’s disks`,
      hint: `Use a disk of ${decimalAndBinarySize(RECOMMENDED_BYTES.storage)} or more, or make the kubelet delete unused images earlier: ${thresholds.join(', ')}.`,
    },
  ];
}
