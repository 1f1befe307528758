/** Lists the local block devices with `lsblk`, and decides which are safe to write an image to. */
import * as z from 'zod';
import { decimalAndBinarySize } from '../../base/byte-size.ts';
import { IchorError, messageOf } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';

/** An injected function that runs a program and returns its standard output. Rejects if the program cannot start or fails. */
export type RunProgram = (command: string, args: readonly string[]) => Promise<string>;

export interface BlockDevice {
  /** `/dev/sdb`. */
  readonly path: string;
  readonly name: string;
  readonly sizeBytes: number;
  /** `disk`, `loop`, `rom`, `part`, `lvm`, `crypt`, `raid1` … */
  readonly type: string;
  readonly isReadonly: boolean;
  /** True if the kernel marks the device as removable or hot-pluggable (USB, SD). */
  readonly isRemovable: boolean;
  readonly model?: string;
  readonly serial?: string;
  /** `usb`, `nvme`, `sata` … */
  readonly transport?: string;
  readonly mountpoints: readonly string[];
  readonly filesystem?: string;
  readonly label?: string;
  readonly children: readonly BlockDevice[];
}

const LSBLK_ARGS = [
  '--json',
  '--bytes',
  '--tree',
  '--output',
  'NAME,PATH,SIZE,RM,RO,TYPE,MOUNTPOINTS,MODEL,SERIAL,TRAN,HOTPLUG,FSTYPE,LABEL',
];

/** `download` is the command that fetches the image, for the hint on a system without `lsblk`. */
export async function readBlockDevices(
  run: RunProgram,
  download = 'ichor image download',
): Promise<readonly BlockDevice[]> {
  const output = await run('lsblk', LSBLK_ARGS).catch((reason: unknown) => {
    const why = messageOf(reason).endsWith('ENOENT') ? 'it has no lsblk' : messageOf(reason).trim();
    throw new IchorError('unsupported', `cannot list the disks of this machine: ${why}`, {
      cause: reason,
      hint: `This command needs Linux with lsblk (util-linux). Elsewhere, run \`${download} --to talos.iso\`, and write that file with an image writer such as balenaEtcher.`,
    });
  });
  return parseBlockDevices(output);
}

interface Row {
  readonly name: string;
  readonly path: string;
  readonly size: number | null;
  readonly rm: boolean;
  readonly ro: boolean;
  readonly hotplug?: boolean | null;
  readonly type: string;
  readonly mountpoints?: readonly (string | null)[];
  readonly model?: string | null;
  readonly serial?: string | null;
  readonly tran?: string | null;
  readonly fstype?: string | null;
  readonly label?: string | null;
  readonly children?: readonly Row[];
}

const text = z.string().nullish();
const row: z.ZodType<Row> = z.lazy(() =>
  z.object({
    name: z.string(),
    path: z.string(),
    size: z.number().nullable(),
    rm: z.boolean(),
    ro: z.boolean(),
    hotplug: z.boolean().nullish(),
    type: z.string(),
    mountpoints: z.array(z.string().nullable()).optional(),
    model: text,
    serial: text,
    tran: text,
    fstype: text,
    label: text,
    children: z.array(row).optional(),
  }),
);
const listing = z.object({ blockdevices: z.array(row) });

export function parseBlockDevices(json: string): readonly BlockDevice[] {
  return listing.parse(JSON.parse(json)).blockdevices.map(deviceOf);
}

function deviceOf(found: Row): BlockDevice {
  const { name, path, type, model, serial, tran, fstype, label } = found;
  return {
    name,
    path,
    type,
    sizeBytes: found.size ?? 0,
    isReadonly: found.ro,
    isRemovable: found.rm || found.hotplug === true || tran === 'usb',
    mountpoints: (found.mountpoints ?? []).filter((mountpoint) => mountpoint !== null),
    children: (found.children ?? []).map(deviceOf),
    model: model === null || model === undefined ? undefined : model.trim(),
    serial: serial === null || serial === undefined ? undefined : serial,
    transport: tran === null || tran === undefined ? undefined : tran,
    filesystem: fstype === null || fstype === undefined ? undefined : fstype,
    label: label === null || label === undefined ? undefined : label,
  };
}

export interface MediaRules {
  readonly imageBytes: number;
  /** Larger devices are refused, since they are probably data disks. Default: 256 GiB. */
  readonly largestBytes?: number;
  /** Tests use loop devices instead of USB drives. */
  readonly allowsLoop?: boolean;
}

/** The reasons not to write to the device. Empty if writing is safe. */
export function mediaRefusals(device: BlockDevice, rules: MediaRules): readonly string[] {
  const reasons: string[] = [];
  const isLoop = device.type === 'loop' && rules.allowsLoop === true;
  if (device.type !== 'disk' && !isLoop)
    reasons.push(`it is a ${device.type === 'part' ? 'partition' : device.type}, not a whole disk`);
  if (!device.isRemovable && !isLoop) reasons.push('it is not removable');
  if (device.isReadonly) reasons.push('it is write-protected');

  for (const { path, mountpoints } of withDescendants(device)) {
    for (const mountpoint of mountpoints)
      reasons.push(
        mountpoint === '[SWAP]'
          ? `${path} is in use as swap`
          : `${path} is mounted on ${mountpoint}${isSystem(mountpoint) ? ', which the running system uses' : ''}`,
      );
  }

  for (const child of withDescendants(device).slice(1)) {
    if (child.type !== 'part') reasons.push(`${child.path} (${child.type}) is built on it`);
  }

  if (device.sizeBytes === 0) reasons.push('it has no media inserted');
  else if (device.sizeBytes < rules.imageBytes)
    reasons.push(
      `it has ${decimalAndBinarySize(BigInt(device.sizeBytes))}, and the image needs ${decimalAndBinarySize(BigInt(rules.imageBytes))}`,
    );

  const largest = rules.largestBytes ?? 256 * 2 ** 30;
  if (device.sizeBytes > largest)
    reasons.push(`it has ${decimalAndBinarySize(BigInt(device.sizeBytes))}, which is unusually large for a USB drive`);
  return reasons;
}

/** What to do about a device that is refused. Unmounting is advised only if it is enough, and never for the running system's disk. */
export function mediaCure(device: BlockDevice, rules: MediaRules): string {
  const mounts = withDescendants(device).flatMap(({ path, mountpoints }) => mountpoints.map((at) => ({ path, at })));
  const isOfSystem = mounts.some(({ at }) => at === '[SWAP]' || isSystem(at));
  if (isOfSystem || device.type !== 'disk' || !device.isRemovable) return 'Use another drive.';
  if (device.sizeBytes === 0) return 'Insert a card. If you have ejected the drive, plug it in again.';
  if (device.isReadonly) return 'Turn its write protection off, or use another drive.';

  // Each mount is one refusal.
  if (mediaRefusals(device, rules).length > mounts.length) return 'Use another drive.';

  return `Unmount it, but do not eject it: \`sudo umount ${mounts.map(({ path }) => shellWord(path)).join(' ')}\`.`;
}

/** Throws, with the cure, unless writing is safe. */
export function refuseUnfitMedia(device: BlockDevice, rules: MediaRules): void {
  const reasons = mediaRefusals(device, rules);
  if (reasons.length > 0)
    throw new IchorError('refused', `refusing to write to ${describeBlockDevice(device)}: ${reasons.join('; ')}`, {
      hint: mediaCure(device, rules),
    });
}

/** `/dev/sdb: SanDisk Ultra, serial 4C53, usb, 15.4 GB (14.3 GiB), with iso9660 TALOS`. */
export function describeBlockDevice(device: BlockDevice): string {
  const parts = [
    device.model ?? 'disk',
    ...(device.serial === undefined ? [] : [`serial ${device.serial}`]),
    ...(device.transport === undefined ? [] : [device.transport]),
    decimalAndBinarySize(BigInt(device.sizeBytes)),
  ];
  const contents = withDescendants(device).flatMap(({ filesystem, label }) =>
    filesystem === undefined ? [] : [[filesystem, label].filter(Boolean).join(' ')],
  );

  return `${device.path}: ${parts.join(', ')}${contents.length === 0 ? '' : `, with ${contents.join(', ')}`}`;
}

function withDescendants(device: BlockDevice): readonly BlockDevice[] {
  return [device, ...device.children.flatMap(withDescendants)];
}

function isSystem(mountpoint: string): boolean {
  return ['/', '/boot', '/boot/efi', '/home', '/usr', '/var'].includes(mountpoint);
}
