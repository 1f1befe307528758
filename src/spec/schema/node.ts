/** The schema of machine keys. They can be set on a class or a node, and some also at cluster level. */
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
import { DNS_NAME } from '../ip.ts';
import { parseSecretReference } from '../secret-reference.ts';
import { writtenPassphrases } from '../volume-passphrases.ts';

const diskType = z.enum(['ssd', 'hdd', 'nvme', 'sd', 'virtio']);

const diskSelector = z
  .strictObject({
    serial: z.string('expected text: put the serial number in quotes').optional(),
    wwid: z.string().optional(),
    model: z.string().optional(),
    type: diskType.optional(),
    size: z
      .string('expected a comparison in quotes, such as ">= 100GB"')
      .regex(/^\s*(==|>=|<=|>|<)?\s*\d+\s*([KMGTP]i?B|B)?\s*$/, 'expected a comparison such as ">= 100GB"')
      .optional(),
    busPath: z.string().optional(),
    name: z.string().optional(),
    modalias: z.string().optional(),
    uuid: z.string().optional(),
    match: z.string().optional(),
  })
  .meta({ id: 'diskSelector' });

const disk = z.union(
  [diskSelector, z.string()],
  'expected a disk selector such as {serial: S6Z1}, a type such as nvme, or /dev/…',
);

const install = z
  .strictObject({
    disk: disk.optional(),
    device: z
      .string()
      .regex(/^\/dev\/.*/, 'expected a path under /dev/')
      .optional(),
    wipe: z.boolean('expected true or false').optional(),
  })
  .meta({ id: 'install' });

const image = z
  .strictObject({
    extensions: names.optional(),
    kernelArgs: z
      .array(z.string('expected text').regex(/^[ -~\u00A0-\uFFFF]*$/, 'expected one line of text'), 'expected a list')
      .optional(),
    schematic: z
      .string()
      .refine(
        (id) => /^[0-9a-f]{64}$/.test(id),
        'expected the id of a schematic; `ichor image id FILE` computes it from a file',
      )
      .optional(),
    overlay: z
      .strictObject({
        name: z.string('expected the name of an overlay such as rpi_generic'),
        image: z.string('expected an image such as siderolabs/sbc-raspberrypi'),
        options: freeMap.optional(),
      })
      .optional(),
    installer: z.string().optional(),
    factory: z.string().optional(),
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
  .meta({ id: 'image' });

const taintEffect = z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']);

const taint = z
  .union(
    [z.string(), z.strictObject({ value: z.string().optional(), effect: taintEffect })],
    'expected NoSchedule, PreferNoSchedule or NoExecute, or {value: …, effect: …}',
  )
  .meta({ id: 'taint' });

const link = z
  .looseObject({
    name: z.string().optional(),
    mac: mac.optional(),
    selector: freeMap.optional(),
    addresses: z.array(ipOrCidr).optional(),
    dhcp: z.boolean('expected true or false').optional(),
    mtu: z.int('expected a whole number').min(68).max(65536).optional(),
    routes: z.array(freeMap).optional(),
    bond: freeMap.optional(),
    bridge: freeMap.optional(),
    vlans: z.array(freeMap).optional(),
    vip: ip.optional(),
  })
  .meta({ id: 'link' });

const PASSPHRASE =
  'expected a passphrase, or a reference: {env: NAME}, {file: PATH}, {sops: "FILE#KEY"} or {exec: [PROGRAM, …]}';

/** Talos judges all of it, except a reference in place of a passphrase. */
const encryption = freeMap.superRefine((written, context) => {
  for (const [index, passphrase] of writtenPassphrases(written).entries()) {
    if (typeof passphrase !== 'object' || passphrase === null) continue;

    const reference = parseSecretReference(passphrase, '');
    const path = ['keys', index, 'static', 'passphrase'];

    if (reference === undefined) context.addIssue({ code: 'custom', path, message: PASSPHRASE });
    else if (reference.isEphemeral === true)
      context.addIssue({ code: 'custom', path, message: 'a passphrase must not change, so remove `ephemeral`' });
  }
});

const volume = z
  .strictObject({
    kind: z.enum(['user', 'raw', 'existing', 'swap', 'system']).optional(),
    size: size.optional(),
    minSize: size.optional(),
    maxSize: maxSize.optional(),
    grow: z.boolean('expected true or false').optional(),
    disk: disk.optional(),
    filesystem: z.enum(['xfs', 'ext4']).optional(),
    encryption: encryption.optional(),
  })
  .meta({ id: 'volume' });

const bootMedium = z.enum(['disk', 'usb', 'pxe', 'http', 'iso', 'redfish']);

const boot = z
  .strictObject({
    primary: bootMedium.optional(),
    backup: bootMedium.optional(),
    persistent: z.boolean('expected true or false').optional(),
    server: z
      .string()
      .regex(/^https?:\/\/[^/\s]+(\/\S*)?$/, 'expected an address such as http://10.0.4.2:8080')
      .optional(),
    media: z
      .strictObject({
        talos: version.optional(),
        schematic: z
          .string()
          .regex(/^[0-9a-f]{64}$/, 'expected the id of a schematic: 64 hexadecimal digits')
          .optional(),
      })
      .optional(),
  })
  .meta({ id: 'boot' });

const note = z.string('expected text: put it in quotes');
const noteLines = oneOrMore(note, 'expected text, or a list of strings');

const notes = z
  .strictObject({
    description: note.optional(),
    location: note.optional(),
    firmware: noteLines.optional(),
    spareMedia: noteLines.optional(),
    lastDrill: note.optional(),
  })
  .meta({ id: 'notes' });

const address = z.union(
  [z.enum(['dhcp', 'unmanaged']), ipOrCidr, z.strictObject({ reserved: ip }), z.strictObject({ unmanaged: ip })],
  'expected an address such as 10.0.4.101 (static), dhcp, {reserved: 10.0.4.101} or {unmanaged: 10.0.4.101}; a name goes under `dnsName`',
);

/** The loader passes patches as text. The other forms describe what users write in the file. */
const patches = z.array(z.union([z.string(), freeMap, z.array(z.unknown())]), 'expected a list of patches');

const installation = z.union(
  [
    z.boolean(),
    z.strictObject({
      version: z.string().optional(),
      chart: z.string().optional(),
      repository: z.string().optional(),
      manifests: z.array(z.string()).optional(),
      values: chartValues.optional(),
    }),
  ],
  'expected true, or a map with version, chart, repository, manifests or values',
);

/** Options common to all features. */
export const sharedOptions = {
  after: z.string().optional(),
  install: installation.optional(),
} as const;

const feature = z.union([z.boolean(), z.looseObject(sharedOptions)], 'expected true, or a map of options');

/** Keys of a machine that are allowed at cluster level too. */
export const machineShape = {
  platform: z.string('expected a Talos platform such as metal or nocloud').optional(),
  hardware: names.optional(),
  install: install.optional(),
  image: image.optional(),
  volumes: z.record(z.string(), volume).optional(),
  labels: stringMap.optional(),
  annotations: stringMap.optional(),
  taints: z.record(z.string(), taint).optional(),
  certSANs: names.optional(),
  boot: boot.optional(),
  rebootMode: z.enum(['default', 'powercycle']).optional(),
  proxmox: proxmox.optional(),
  power: power.optional(),
  notes: notes.optional(),
  patches: patches.optional(),
} as const;

const classShape = {
  ...machineShape,
  features: z.record(z.string(), feature).optional(),
  role: z.enum(['controlplane', 'worker']).optional(),
  talos: version.optional(),
  kubernetes: version.optional(),
  nameservers: z.array(ip).optional(),
  timeservers: names.optional(),
  gateway: ip.optional(),
  link: z.string().optional(),
  links: z.array(link).optional(),
} as const;

export const classSchema = z.strictObject({ extends: dnsLabel.optional(), ...classShape }).meta({ id: 'class' });

export const nodeSchema = z
  .strictObject({
    class: z.string().optional(),
    ...classShape,
    address: address.optional(),
    dnsName: z.string().regex(DNS_NAME, 'expected a DNS name such as cp-1.example.net, without a port').optional(),
    hostname: z
      .literal('unmanaged', 'expected unmanaged (omit the key to use the node’s name as its host name)')
      .optional(),
    mac: oneOrMore(mac, 'expected a MAC address such as "00:23:24:00:00:01", or a list of them').optional(),
    uuid: z
      .string()
      .regex(
        /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
        'expected a system UUID such as 4c4c4544-0042-3510-8052-b4c04f4a3732',
      )
      .optional(),
    serial: z.string('expected text: put the serial number in quotes').optional(),
  })
  .meta({ id: 'node' });

export type NodeInput = z.output<typeof nodeSchema>;
export type LinkInput = z.output<typeof link>;
export type VolumeInput = z.output<typeof volume>;
export type DiskInput = z.output<typeof disk>;
