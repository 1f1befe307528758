/** Checks that a node's current or future install disk is large enough for the node's role. */
import { binarySize } from '../../base/byte-size.ts';
import { GIB, INSTALL_DISK_DOCUMENTED_BYTES, INSTALL_DISK_MIN_BYTES } from '../../catalog/disks.ts';
import type { CatalogFinding } from '../../catalog/finding.ts';
import { EARLY_IMAGE_CLEARING, imageRoom } from '../../catalog/image-space.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { DiskFacts } from './disk.ts';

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
        message: `${diskWithSize(use.disk)} is too small: Talos needs at least ${sizeText(INSTALL_DISK_MIN_BYTES)}`,
      },
    ];
  }

  if (size < INSTALL_DISK_DOCUMENTED_BYTES) {
    return [
      {
        ...byRule('install-disk-small'),
        message: `${diskWithSize(use.disk)} is smaller than the ${sizeText(INSTALL_DISK_DOCUMENTED_BYTES)} that the Talos documentation requires`,
      },
    ];
  }

  return [...lintImages(use), ...lintStorage(use)].slice(0, 1);
}

function lintImages({ disk, hasWorkloads, ephemeralBytes }: InstallDiskUse): readonly CatalogFinding[] {
  const wanted = hasWorkloads ? RECOMMENDED_BYTES.workloads : RECOMMENDED_BYTES.controlPlane;
  if (ephemeralBytes >= wanted - SYSTEM_BYTES) return [];

  const isCapped = BigInt(disk.sizeBytes) >= wanted;
  const cause = isCapped
    ? `EPHEMERAL on ${disk.devPath} is limited to ${sizeText(ephemeralBytes)}, which may be too small`
    : `${diskWithSize(disk)} may be too small`;
  const largestImage = sizeText(imageRoom(ephemeralBytes).largestImageBytes);

  return [
    {
      ...byRule('install-disk-tight'),
      message:
        `${cause} for the images of ${hasWorkloads ? 'workloads' : 'a control plane'}. ` +
        `An image needs twice its size during a pull, so an image above ${largestImage} is evicted before it runs`,
      hint: isCapped
        ? `Give EPHEMERAL a maxSize of ${sizeText(wanted - SYSTEM_BYTES)} or more.`
        : `Use a disk of ${sizeText(wanted)} or more.`,
    },
  ];
}

function lintStorage({ disk, holdsStorage, clearsImages }: InstallDiskUse): readonly CatalogFinding[] {
  if (holdsStorage !== true || clearsImages === true || BigInt(disk.sizeBytes) >= RECOMMENDED_BYTES.storage) return [];

  const thresholds = Object.entries(EARLY_IMAGE_CLEARING).map(([key, value]) => `${key}: ${value}`);
  return [
    {
      ...byRule('install-disk-tight'),
      message: `${diskWithSize(disk)} may be too small for both images and a user volume. The kubelet does not delete unused images until DiskPressure begins. DiskPressure can evict pods, and stops Longhorn (if you use it) from using the node’s disks`,
      hint: `Use a disk of ${sizeText(RECOMMENDED_BYTES.storage)} or more, or make the kubelet delete unused images earlier: ${thresholds.join(', ')}.`,
    },
  ];
}

function diskWithSize({ devPath, sizeBytes }: DiskFacts): string {
  return `${devPath} (${sizeText(BigInt(sizeBytes))})`;
}

/** Binary, like the limits that the sizes are compared with. */
function sizeText(bytes: bigint): string {
  return binarySize(Number(bytes));
}
