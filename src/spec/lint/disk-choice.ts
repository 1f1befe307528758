/** Detects install and volume disk selections that match no disk, or that may match a different disk after a reboot. */

/** Kernel names depend on the order in which disks are detected. */
const KERNEL_NAME = /^\/dev\/(?:sd|nvme|vd|hd|mmcblk)[^*]*$/;
/** Matches disk symlinks that come from a file system or partition table, and so disappear when the disk is overwritten. */
const CONTENT_LINK = /\/dev\/disk\/by-(?:label|uuid|partlabel|partuuid)\/[^"'\s)]*/;

/** How a disk is chosen: by a path, a CEL expression, or the keys of a selector. */
export interface DiskChoice {
  readonly path?: string;
  readonly expression?: string;
  /** A selector's disk type: ssd, hdd, nvme or sd. */
  readonly type?: string;
}

export function kernelNameIn({ path, expression }: DiskChoice): string | undefined {
  if (path !== undefined) return KERNEL_NAME.test(path) ? path : undefined;
  const device = devicePathIn(expression);
  return device !== undefined && KERNEL_NAME.test(device) ? device : undefined;
}

export function isContentLink(link: string): boolean {
  return CONTENT_LINK.test(link);
}

export function contentLinkIn({ path, expression }: DiskChoice): string | undefined {
  return CONTENT_LINK.exec(path ?? expression ?? '')?.[0];
}

/**
 * Explains why no disk can match, if so. Talos' transports include nvme, virtio, mmc, ata, sata, sas, usb, iscsi and fc. A virtio-scsi disk
 * reports virtio (go-blockdevice block/device_linux.go). `dev_path` is always the device itself, never a symlink.
 */
export function neverMatches({ expression }: DiskChoice): { readonly why: string; readonly hint: string } | undefined {
  // Skip expressions with alternatives or negation, since another branch may match.
  if (expression === undefined || /\|\||\?|!\s*\(/.test(expression)) return undefined;

  const device = devicePathIn(expression);
  if (device?.startsWith('/dev/disk/') === true)
    return {
      why: `\`disk.dev_path\` is never a symlink such as ${device}`,
      hint: `Write \`'${device}' in disk.symlinks\`.`,
    };

  if (/disk\.transport\s*==\s*["']scsi["']/.test(expression))
    return {
      why: 'Talos has no transport named scsi',
      hint: 'A disk on virtio-scsi has the transport virtio. `ichor discover --output json` shows the transport of each disk.',
    };

  return undefined;
}

/** True if only an NVMe disk can match. */
export function isNvmeOnly({ path, expression, type }: DiskChoice): boolean {
  // Skip expressions with alternatives or negation, since another branch may match.
  if (expression !== undefined && /\|\||\?|!\s*\(/.test(expression)) return false;
  const device = path ?? devicePathIn(expression) ?? '';
  return (
    type === 'nvme' || device.startsWith('/dev/nvme') || /disk\.transport\s*==\s*["']nvme["']/.test(expression ?? '')
  );
}

/** The device with which an expression compares `disk.dev_path`. */
function devicePathIn(expression = ''): string | undefined {
  const found =
    /disk\.dev_path\s*==\s*["']([^"']+)["']|["']([^"']+)["']\s*==\s*disk\.dev_path|disk\.dev_path\.startsWith\(["']([^"']+)["']\)|disk\.dev_path\s+in\s+\[\s*["']([^"']+)["']/.exec(
      expression,
    );
  return found?.slice(1).find((text) => text !== undefined);
}
