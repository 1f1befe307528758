/** Keys of a machine: at a class, at a node, and (where it makes sense) for the whole cluster. */
import * as z from 'zod';
import { power } from './power.ts';
import { proxmox } from './proxmox.ts';
import {
  chartValues,
  dnsLabel,
  freeMap,
  ip,
  ipOrCidr,
  mac,
  maxSize,
  names,
  oneOrMore,
  size,
  stringMap,
  version,
} from './scalars.ts';

const diskType = z.enum(['ssd', 'hdd', 'nvme', 'sd', 'virtio']);

const diskSelector = z
  .strictObject({
    serial: z
      .string('expected text: put the serial number in quotes')
      .optional()
      .meta({ description: 'Serial number, in full or with * for anything.' }),
    wwid: z.string().optional().meta({ description: 'World wide id, in full or with * for anything.' }),
    model: z.string().optional().meta({ description: 'Model name, in full or with * for anything.' }),
    type: diskType.optional().meta({ description: 'Kind of disk; virtio is a virtual machine’s.' }),
    size: z
      .string('expected a comparison in quotes, such as ">= 100GB"')
      .regex(/^\s*(==|>=|<=|>|<)?\s*\d+\s*([KMGTP]i?B|B)?\s*$/, 'expected a comparison such as ">= 100GB"')
      .optional()
      .meta({ description: 'A comparison as Talos writes it: ">= 100GB".' }),
    busPath: z.string().optional(),
    name: z.string().optional(),
    modalias: z.string().optional(),
    uuid: z.string().optional(),
    match: z.string().optional().meta({ description: 'A CEL expression over `disk`, Talos’ own.' }),
  })
  .meta({ id: 'diskSelector', description: 'Chooses a disk by what it is. All given keys must hold.' });

const disk = z.union(
  [diskSelector, z.string()],
  'expected a disk selector such as {serial: S6Z1}, a type such as nvme, or /dev/…',
);

const install = z
  .strictObject({
    disk: disk
      .optional()
      .meta({ description: 'The disk to install Talos to: {serial: …}, a type such as nvme, or a /dev path.' }),
    device: z
      .string()
      .regex(/^\/dev\/.*/, 'expected a path under /dev/')
      .optional()
      .meta({ description: 'The disk by its /dev path; prefer `disk` with a serial.' }),
    wipe: z
      .boolean('expected true or false')
      .optional()
      .meta({ description: 'Wipe the disk first. Its data is lost without it, too. Default false.' }),
  })
  .meta({ id: 'install' });

const image = z
  .strictObject({
    extensions: names.optional().meta({
      description: 'System extensions by hand, beyond what hardware and features bring. NAME@sha256:… pins one.',
    }),
    kernelArgs: z
      .array(z.string('expected text').regex(/^[ -~\u00A0-\uFFFF]*$/, 'expected one line of text'), 'expected a list')
      .optional()
      .meta({ description: 'Kernel arguments; a leading - removes one that the imager adds.' }),
    schematic: z
      .string()
      .optional()
      .meta({ description: 'Id of an Image Factory schematic, instead of a computed one.' }),
    overlay: z
      .strictObject({
        name: z.string('expected the name of an overlay such as rpi_generic'),
        image: z.string('expected an image such as siderolabs/sbc-raspberrypi'),
        options: freeMap.optional(),
      })
      .optional()
      .meta({ description: 'Overlay of a single-board computer; `hardware` brings those that the catalogue knows.' }),
    installer: z
      .string()
      .optional()
      .meta({ description: 'Installer image, instead of the factory’s. Its tag must be the Talos version.' }),
    factory: z.string().optional().meta({ description: 'Host of the Image Factory. Default factory.talos.dev.' }),
    secureboot: z.boolean('expected true or false').optional(),
    arch: z.enum(['amd64', 'arm64']).optional(),
    staticAddress: z.boolean('expected true or false').optional(),
    meta: z
      .array(
        z.strictObject({
          key: z.int('expected a META key from 0 to 255').min(0).max(255),
          value: z.union([z.string(), freeMap], 'expected text or a map'),
        }),
      )
      .optional(),
  })
  .meta({ id: 'image', description: 'The Talos image by hand.' });

const taintEffect = z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']);

const taint = z
  .union(
    [z.string(), z.strictObject({ value: z.string().optional(), effect: taintEffect })],
    'expected NoSchedule, PreferNoSchedule or NoExecute, or {value: …, effect: …}',
  )
  .meta({ id: 'taint', description: 'NoSchedule, value:NoSchedule, or {value, effect}.' });

const link = z
  .looseObject({
    name: z
      .string()
      .optional()
      .meta({ description: 'Name of the link. Prefer mac or selector: names move when hardware changes.' }),
    mac: mac.optional(),
    selector: freeMap.optional().meta({
      description:
        'Talos’ device selector: {physical: true}, {driver: …}, {busPath: …}, or {match: CEL}; {hardwareAddr: mac} is the machine’s own `mac`.',
    }),
    addresses: z.array(ipOrCidr).optional(),
    dhcp: z.boolean('expected true or false').optional(),
    mtu: z.int('expected a whole number').min(68).max(65536).optional(),
    routes: z.array(freeMap).optional(),
    bond: freeMap.optional(),
    bridge: freeMap.optional(),
    vlans: z.array(freeMap).optional(),
    vip: ip.optional(),
  })
  .meta({ id: 'link', description: 'One network link in Talos’ own words.' });

const volume = z
  .strictObject({
    kind: z
      .enum(['user', 'raw', 'existing', 'swap', 'system'])
      .optional()
      .meta({ description: 'Default user; EPHEMERAL, STATE and IMAGECACHE are system.' }),
    size: size.optional().meta({ description: 'Exactly this size (minimum = maximum).' }),
    minSize: size.optional(),
    maxSize: maxSize.optional(),
    grow: z
      .boolean('expected true or false')
      .optional()
      .meta({ description: 'Take all free space up to maxSize. Default false.' }),
    disk: disk
      .optional()
      .meta({ description: 'A type such as nvme, `system` for the disk Talos is installed on, or a selector.' }),
    filesystem: z.enum(['xfs', 'ext4']).optional(),
    encryption: freeMap.optional().meta({ description: 'Talos’ encryption block.' }),
  })
  .meta({ id: 'volume' });

const bootMedium = z.enum(['disk', 'usb', 'pxe', 'http', 'iso', 'redfish']);

const boot = z
  .strictObject({
    primary: bootMedium
      .optional()
      .meta({ description: 'From what the machine boots as long as nothing is installed.' }),
    backup: bootMedium.optional().meta({ description: 'From what, when the first does not work.' }),
    persistent: z.boolean('expected true or false').optional().meta({
      description:
        'The machine boots from the network at every start, also once Talos is installed: its disk does not boot. For `primary: pxe` and `http`.',
    }),
    server: z
      .string()
      .regex(/^https?:\/\/[^/\s]+(\/\S*)?$/, 'expected an address such as http://10.0.4.2:8080')
      .optional()
      .meta({ description: 'Image host: where kernel, initramfs and iPXE scripts of the machine are served.' }),
    media: z
      .strictObject({
        talos: version.optional(),
        schematic: z
          .string()
          .regex(/^[0-9a-f]{64}$/, 'expected the id of a schematic: 64 hexadecimal digits')
          .optional(),
      })
      .optional()
      .meta({
        description: 'What stick and ISO carry, when they stay as they are while `talos` and extensions move on.',
      }),
  })
  .meta({ id: 'boot' });

const address = z
  .union(
    [z.enum(['dhcp', 'unmanaged']), ipOrCidr, z.strictObject({ reserved: ip }), z.strictObject({ unmanaged: ip })],
    'expected an address such as 10.0.4.101 (static), dhcp, {reserved: 10.0.4.101} or {unmanaged: 10.0.4.101}',
  )
  .meta({
    description:
      'Static address, `dhcp` (found by identity), or {reserved: IP} that a DHCP server must hand out. With `unmanaged` or {unmanaged: IP} Ichor configures no link: patches, the platform or Talos’ default DHCP do.',
  });

/** Patches come out of the tree as text; the other forms are what a person writes. */
const patches = z.array(z.union([z.string(), freeMap, z.array(z.unknown())]), 'expected a list of patches').meta({
  description: 'Talos documents or fragments, JSON6902 lists, or "@file". Applied in order: cluster, class, node.',
});

const installation = z.union(
  [
    z.boolean(),
    z.strictObject({
      version: z.string().optional().meta({ description: 'In place of the one that Ichor knows.' }),
      chart: z.string().optional().meta({ description: 'Another chart: its folder or file, oci://…, or its name.' }),
      repository: z.string().optional().meta({ description: 'Another repository of the chart, such as a mirror.' }),
      manifests: z.array(z.string()).optional().meta({ description: 'Paths or addresses, in place of its own.' }),
      values: chartValues
        .optional()
        .meta({ description: 'Values of the chart, or their file; they win over Ichor’s.' }),
    }),
  ],
  'expected true, or a map with version, chart, repository, manifests or values',
);

/** What every feature takes besides its own options. */
export const sharedOptions = {
  after: z.string().optional().meta({ description: 'A volume or feature that must be there first.' }),
  install: installation.optional().meta({
    description: 'Whether `ichor apply` installs what it needs in the cluster; a map says how. Default false.',
  }),
} as const;

const feature = z.union([z.boolean(), z.looseObject(sharedOptions)], 'expected true, or a map of options');

/** Keys of a machine that are allowed at cluster level too. */
export const machineShape = {
  platform: z
    .string('expected a platform of Talos such as metal or nocloud')
    .optional()
    .meta({ description: 'Talos platform: metal (default), nocloud, …' }),
  hardware: names
    .optional()
    .meta({ description: 'Hardware by its catalogue name: brings extensions, kernel arguments and checks.' }),
  install: install.optional(),
  image: image.optional(),
  volumes: z.record(z.string(), volume).optional().meta({ description: 'Volumes by name, mounted at /var/mnt/NAME.' }),
  labels: stringMap.optional().meta({ description: 'Kubernetes node labels.' }),
  annotations: stringMap.optional(),
  taints: z.record(z.string(), taint).optional(),
  certSANs: names
    .optional()
    .meta({ description: 'More names and addresses for the certificates of the Talos and Kubernetes API.' }),
  boot: boot.optional().meta({ description: 'From what the machine boots for the first time.' }),
  proxmox: proxmox.optional(),
  power: power.optional(),
  patches: patches.optional(),
} as const;

const classShape = {
  ...machineShape,
  features: z.record(z.string(), feature).optional().meta({
    description: 'Features of these machines, and options of theirs: each wins over that of the cluster.',
  }),
  role: z.enum(['controlplane', 'worker']).optional(),
  talos: version.optional(),
  kubernetes: version.optional(),
  nameservers: z.array(ip).optional(),
  timeservers: names.optional(),
  gateway: ip.optional(),
  link: z.string().optional().meta({ description: 'Name of the link that carries `address`; prefer mac.' }),
  links: z.array(link).optional(),
} as const;

export const classSchema = z
  .strictObject({ extends: dnsLabel.optional().meta({ description: 'One other class to build on.' }), ...classShape })
  .meta({ id: 'class' });

export const nodeSchema = z
  .strictObject({
    class: z.string().optional().meta({ description: 'The class of this machine.' }),
    ...classShape,
    address: address.optional(),
    hostname: z.literal('unmanaged', 'expected unmanaged: otherwise the node’s name is its host name').optional().meta({
      description: 'With `unmanaged` Ichor sets no host name: DHCP, the platform, a patch or Talos chooses it.',
    }),
    mac: oneOrMore(mac, 'expected a MAC address such as "00:23:24:00:00:01", or a list of them').optional(),
    uuid: z
      .string()
      .regex(
        /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
        'expected a system UUID such as 4c4c4544-0042-3510-8052-b4c04f4a3732',
      )
      .optional(),
    serial: z
      .string('expected text: put the serial number in quotes')
      .optional()
      .meta({ description: 'Serial number of the machine (SMBIOS).' }),
  })
  .meta({ id: 'node' });

export type NodeInput = z.output<typeof nodeSchema>;
export type LinkInput = z.output<typeof link>;
export type VolumeInput = z.output<typeof volume>;
export type DiskInput = z.output<typeof disk>;
