/** Builds the simulated machine for a Proxmox VM. It has only the hardware that the VM's config specifies. */
import type { DiskDefinition, InitialAddress, LinkDefinition, MachineDefinition } from '../definition.ts';
import type { ProxmoxDefinition, SimulatedIso, VmConfig } from './definition.ts';
import { sizeOf, propertyValue } from './vm-config.ts';

const MIB = 2 ** 20;

export interface VmContext extends Pick<ProxmoxDefinition, 'leaseOf' | 'devicesOf' | 'isConnected' | 'version'> {
  /** The ISO in the VM's CD drive. */
  readonly iso: SimulatedIso | undefined;
  /** The image that the system disk was imported or installed from. */
  readonly installed: SimulatedIso | undefined;
  /** The disks' kernel names, by volume. */
  readonly names: ReadonlyMap<string, string>;
}

/** Assigns kernel names to disks. Existing disks keep their names, and a new disk gets the first free name. */
export function diskNames(config: VmConfig, before: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const disks = keysLike(config, DISK).map((key) => ({ key, volume: propertyValue(config[key]) ?? '' }));
  const names = new Map([...before].filter(([volume]) => disks.some((disk) => disk.volume === volume)));

  for (const { key, volume } of disks) {
    const all = Array.from(
      'abcdefghijklmnopqrstuvwxyz',
      (letter) => `${key.startsWith('virtio') ? 'vd' : 'sd'}${letter}`,
    );
    if (!names.has(volume)) names.set(volume, all.find((name) => ![...names.values()].includes(name)) ?? '');
  }

  return names;
}

const DISK = /^(scsi|virtio)\d+$/;

export function machineOfVm(config: VmConfig, context: VmContext): MachineDefinition {
  const { iso, installed, leaseOf } = context;
  const media = canStart(config, iso) ? iso?.boots : undefined;
  const image = media ?? installed?.boots;
  const platform = image?.platform ?? 'metal';
  const links = linksOf(
    config,
    platform === 'nocloud' || image?.kernelArgs?.includes('net.ifnames=0') === true,
    context,
  );

  return {
    name: config['name'] ?? '',
    uuid: propertyValue(config['smbios1'], 'uuid') ?? '',
    serial: '',
    manufacturer: 'QEMU',
    productName: config['machine'] === 'q35' ? 'Standard PC (Q35 + ICH9, 2009)' : 'Standard PC (i440FX + PIIX, 1996)',
    links,
    disks: disksOf(config, context),
    devices:
      keysLike(config, /^hostpci\d+$/).length > 0 ? (context.devicesOf?.(config['name'] ?? '') ?? []) : undefined,
    memoryBytes: Number(config['memory'] ?? 512) * MIB,
    cores: Number(config['cores'] ?? 1) * Number(config['sockets'] ?? 1),
    arch: image?.arch ?? 'amd64',
    platform,
    media,
    bootOrder: ['disk', 'media'],
    // A signed image enrols its keys in an empty EFI disk.
    hasSecureBoot: config['bios'] === 'ovmf' && image?.isSigned === true ? true : undefined,
    // Only the first NIC's network has a DHCP server.
    addresses: links
      .slice(0, 1)
      .map((link, index) => addressOf(config, platform, index) ?? { ...leaseOf(link.mac), link: link.name }),
    hasGuestAgent: /^(enabled=)?1/.test(config['agent'] ?? ''),
    hasNestedVirtualization: propertyValue(config['cpu']) === 'host',
  };
}

/** Talos needs an x86-64-v2 CPU, and an unsigned image cannot boot under Secure Boot with Microsoft's keys. */
function canStart(config: VmConfig, iso: SimulatedIso | undefined): boolean {
  const hasOldProcessor = /^(kvm64|qemu64|kvm32|qemu32)$/.test(propertyValue(config['cpu']) ?? 'kvm64');
  const hasForeignKeys = config['bios'] === 'ovmf' && propertyValue(config['efidisk0'], 'pre-enrolled-keys') === '1';
  return iso?.boots !== undefined && !hasOldProcessor && !hasForeignKeys;
}

/** The nocloud image always boots with net.ifnames=0, so its links have plain names such as `eth0`. */
function linksOf(config: VmConfig, hasPlainNames: boolean, { isConnected }: VmContext): readonly LinkDefinition[] {
  return keysLike(config, /^net\d+$/).map((key, index) => ({
    name: hasPlainNames ? `eth${index}` : `ens${18 + index}`,
    mac: (propertyValue(config[key], 'virtio') ?? '').toLowerCase(),
    driver: 'virtio_net',
    mtu: Number(propertyValue(config[key], 'mtu')) > 1 ? Number(propertyValue(config[key], 'mtu')) : undefined,
    carrier:
      isConnected?.(propertyValue(config[key], 'bridge') ?? '', propertyValue(config[key], 'tag')) === false
        ? false
        : undefined,
    busPath: `0000:06:${(0x12 + index).toString(16)}.0`,
  }));
}

function disksOf(config: VmConfig, { names, version }: VmContext): readonly DiskDefinition[] {
  const isVirtio = (config['scsihw'] ?? 'lsi').startsWith('virtio-scsi');
  return keysLike(config, DISK).flatMap((key): readonly DiskDefinition[] => {
    const sizeBytes = sizeOf(config[key]);
    if (sizeBytes === undefined) return [];

    const index = key.replace(/\D+/, '');
    return [
      {
        name: names.get(propertyValue(config[key]) ?? '') ?? '',
        transport: isVirtio || key.startsWith('virtio') ? 'virtio' : 'sas',
        sizeBytes,
        model: 'QEMU HARDDISK',
        busPath: `/pci0000:00/0000:00:05.0/${isVirtio ? 'virtio2/' : ''}host2/target2:0:0/2:0:0:${index}`,
        rotational: propertyValue(config[key], 'ssd') !== '1',
        ...identityOf(key, config[key], version),
      },
    ];
  });
}

/**
 * The ids from which udev names a SCSI disk: the WWN, or else the device id. The device id is the slot since Proxmox VE 9; earlier versions
 * use the serial number, if there is one.
 */
function identityOf(key: string, drive: string | undefined, version = '9'): Partial<DiskDefinition> {
  const serial = propertyValue(drive, 'serial');
  const wwn = propertyValue(drive, 'wwn')?.slice(2);
  if (!key.startsWith('scsi')) return serial === undefined ? {} : { serial };
  if (wwn !== undefined) return { wwid: `naa.${wwn}`, links: [`/dev/disk/by-id/scsi-3${wwn}`] };
  const id = Number.parseInt(version, 10) < 9 && serial !== undefined ? serial : `drive-${key}`;
  return { links: [`/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_${id}`] };
}

/** The address from the cloud-init drive, which only the nocloud image reads (Talos' nocloud.go; Proxmox' Cloudinit.pm). */
function addressOf(config: VmConfig, platform: string, index: number): InitialAddress | undefined {
  const hasDrive = Object.values(config).some((value) => value.includes('-cloudinit,'));
  const [ip, prefix] = (propertyValue(config[`ipconfig${index}`], 'ip') ?? '').split('/');
  if (platform !== 'nocloud' || !hasDrive || ip === undefined || prefix === undefined) return undefined;

  const gateway = propertyValue(config[`ipconfig${index}`], 'gw');
  return {
    kind: 'static',
    isOfPlatform: true,
    ip,
    prefix: Number(prefix),
    ...(gateway === undefined ? {} : { gateway }),
  };
}

function keysLike(config: VmConfig, pattern: RegExp): readonly string[] {
  return Object.keys(config)
    .filter((key) => pattern.test(key))
    .toSorted();
}
