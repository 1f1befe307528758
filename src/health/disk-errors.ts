/**
 * Finds the errors of a node's own disks and file systems in its kernel log. CD drives, removed USB drives and network volumes log the same
 * lines, and are left out: `vitals/dead-volumes.ts` judges the last. The forms of the lines are assumed from what Linux is known to log.
 */
import type { ObservedDisk } from '../observe/facts/observation.ts';
import type { LogLine, NodeEvidence } from './evidence.ts';

export interface DiskErrors {
  /** The kernel's name of the disk, or of its port or controller if the disk is unknown. */
  readonly device: string;
  readonly lines: readonly LogLine[];
}

/** What the log has shown so far of where a device comes from. The kernel gives the name of a detached disk to the next one. */
type Origin = 'local' | 'network' | 'pluggable';

/** Each captures the device. */
const ERRORS: readonly RegExp[] = [
  /\berror, dev ([\w-]+), sector/,
  /Buffer I\/O error on dev(?:ice)? ([\w-]+)/,
  /^nvme (nvme\d+): .*(?:controller is down|Disabling device|Removing after probe failure|Device not ready|timeout, (?:reset|disable) controller)/,
  /^(ata\d+)(?:\.\d+)?: .*(?:failed command: (?:READ|WRITE|FLUSH)(?! LOG)|error: \{ (?:UNC|ICRC|IDNF)|reset failed, giving up|disable device)/,
  /^sd [\d:]+ \[(\w+)\] .*(?:Medium Error|Hardware Error|Unrecovered read error)/,
  /^XFS \(([\w-]+)\): .*(?:I\/O error|[Cc]orruption|CRC error|has been shut down|Shutting down filesystem|Internal error)/,
  /^EXT4-fs error \(device ([\w-]+)\)/,
  /^EXT4-fs (?:warning )?\((?:device )?([\w-]+)\): .*(?:I\/O error|Remounting filesystem read-only)/,
  /^BTRFS (?:error|critical|warning) \(device ([\w-]+)[^)]*\).*(?:errs: |csum failed|corrupt|IO failure)/,
  /^md\/raid\w+:\w+: Disk failure on (\w+)/,
];

/** A disk may refuse these requests, which are optional. A shutdown that a program has asked for is no error. */
const HARMLESS = /\((?:DISCARD|WRITE_ZEROES|WRITE_SAME)\)|operation not supported error|User initiated shutdown/;
const NO_DISK = /^(sr|fd|loop|zram|ram)\d/;
const NETWORK_DEVICE = /^(rbd|nbd|drbd|ublkb)\d/;

/** `explained` has the lines of these disks, and those that need no attention, since their device is gone or is no disk. */
export function readDiskErrors(node: NodeEvidence): {
  readonly disks: readonly DiskErrors[];
  readonly explained: ReadonlySet<LogLine>;
} {
  const origins = new Map<string, Origin>();
  const disks = new Map<string, LogLine[]>();
  const explained = new Set<LogLine>();
  let hasOtherErrors = false;

  for (const line of node.logs?.['kernel'] ?? []) {
    const text = line.text.replace(/^\w+: +\w+: \[[^\]]*\]: /, '');
    noteOrigin(text, origins);
    const name = deviceIn(text);
    if (name === undefined || line.text.startsWith('user:')) continue;

    const device = diskNameOf(name, node);
    const origin = origins.get(device) ?? origins.get(device.replace(/n\d+$/, ''));
    if (!isAttachedNetworkDisk(listedDisk(device, node))) explained.add(line);
    if (HARMLESS.test(text) || NO_DISK.test(device)) continue;

    if (!isOwnDisk({ device, name, origin }, node, hasOtherErrors)) hasOtherErrors = true;
    else if (disks.get(device)?.push({ at: line.at, text }) === undefined) disks.set(device, [{ at: line.at, text }]);
  }

  return { disks: [...disks].map(([device, lines]) => ({ device, lines })), explained };
}

/** The device of a line that reports a real error, as the kernel names it. */
export function erroredDevice(text: string): string | undefined {
  return HARMLESS.test(text) ? undefined : deviceIn(text);
}

function deviceIn(text: string): string | undefined {
  return ERRORS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean);
}

function listedDisk(device: string, { facts }: NodeEvidence): ObservedDisk | undefined {
  return facts.disks?.find(({ name }) => name === device);
}

/** The ids of Talos' volumes. A volume keeps naming its disk after that has vanished. */
export function volumesOn(device: string, { facts }: NodeEvidence): readonly string[] {
  return (facts.volumes ?? []).flatMap(({ id, type, disk, location }) =>
    type !== 'directory' && [disk, location].includes(`/dev/${device}`) ? id : [],
  );
}

/** Device names change between boots, so a person finds the disk by its model and serial number. */
export function describeDisk(device: string, node: NodeEvidence): string {
  const volumes = volumesOn(device, node);
  const disk = listedDisk(device, node);
  const system = node.facts.systemDisk?.devPath === `/dev/${device}` ? node.facts.systemDisk : undefined;
  const serial = disk?.serial ?? system?.serial;
  const link = disk?.symlinks?.find((path) => path.includes('/by-id/'));
  const parts = [
    disk?.model,
    serial === undefined ? (link ?? disk?.wwid) : `serial number ${serial}`,
    disk === undefined ? 'not listed by the node' : undefined,
    volumes.length === 0 ? undefined : `with ${volumes.join(', ')}`,
  ].filter(Boolean);

  return parts.length === 0 ? device : `${device} (${parts.join(', ')})`;
}

function noteOrigin(text: string, origins: Map<string, Origin>): void {
  const [, host, driver = ''] = /^scsi host(\d+): (.*)/.exec(text) ?? [];
  // Later lines of a host are no longer its driver's name. The numbers of iSCSI's hosts are used again.
  if (host !== undefined && (!origins.has(`host${host}`) || /iSCSI/i.test(driver)))
    origins.set(`host${host}`, originOf(driver));
  const [, virtual] = /^scsi (\d+):[\d:]+ .*VIRTUAL-DISK/.exec(text) ?? [];
  if (virtual !== undefined) origins.set(`host${virtual}`, 'network');
  const [, own, disk] = /^sd (\d+):[\d:]+ \[(\w+)\]/.exec(text) ?? [];
  const origin = origins.get(`host${own}`);
  if (disk !== undefined && origin !== undefined) origins.set(disk, origin);
  const [, controller, event] = /^nvme (nvme\d+): (new ctrl: NQN|Removing ctrl: NQN|pci function)/.exec(text) ?? [];
  if (controller !== undefined) origins.set(controller, event === 'pci function' ? 'local' : 'network');
}

function originOf(driver: string): Origin {
  if (/iSCSI/i.test(driver)) return 'network';
  return /usb|uas|virtio|vmw|storvsc/i.test(driver) ? 'pluggable' : 'local';
}

/** The disk under a partition, an NVMe controller, an ATA port or an encrypted volume. */
function diskNameOf(name: string, node: NodeEvidence): string {
  const disks = node.facts.disks ?? [];
  const below = disks.filter(({ heldBy = [] }) => heldBy.includes(name));
  if (below.length === 1 && below[0] !== undefined) return below[0].name;
  if (/^nvme\d+$/.test(name)) return `${name}n1`;
  if (/^ata\d+$/.test(name)) return disks.find(({ busPath = '' }) => busPath.includes(`/${name}/`))?.name ?? name;
  return name.replace(/^(nvme\d+)c\d+/, '$1').replace(/^((?:sd|vd|xvd)[a-z]+)\d+$|(\d)p\d+$/, '$1$2');
}

function isAttachedNetworkDisk(disk: ObservedDisk | undefined): boolean {
  if (disk === undefined) return false;
  const { name, transport, model = '' } = disk;
  return NETWORK_DEVICE.test(name) || transport === 'iscsi' || /VIRTUAL-DISK|SPDK bdev/.test(model);
}

/** `name` is the device as the line gives it, which may be a partition. */
function isOwnDisk(
  { device, name, origin }: Readonly<Record<'device' | 'name', string>> & { readonly origin: Origin | undefined },
  node: NodeEvidence,
  hasOtherErrors: boolean,
): boolean {
  const disk = listedDisk(device, node);
  if (NETWORK_DEVICE.test(device) || origin === 'network' || disk?.cdrom === true) return false;
  if (volumesOn(device, node).length > 0) return true;
  if (isAttachedNetworkDisk(disk)) return false;

  // Talos' encrypted volumes share these names with those of Longhorn, whose network disk fails first.
  if (device.startsWith('dm-'))
    return !hasOtherErrors && (node.facts.volumes ?? []).some(({ isEncrypted }) => isEncrypted === true);
  if (disk !== undefined) return !(disk.transport === 'usb' && disk.sizeBytes === 0);

  // A disk of these kinds that has left the node was a volume, unless it had partitions or the log shows its controller.
  if (/^(sd|vd|xvd)/.test(device)) return origin === 'local' || (origin === undefined && name !== device);

  return true;
}
