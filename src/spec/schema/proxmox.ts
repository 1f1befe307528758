/** Keys of a virtual machine on Proxmox VE, by the names of its own API where it has one. */
import * as z from 'zod';
import { freeMap, names, referenceOrText, size } from './scalars.ts';

const whole = (least: number, most = 2 ** 31): z.ZodInt =>
  z.int('expected a whole number').min(least, `expected at least ${least}`).max(most, `expected at most ${most}`);
const flag = z.boolean('expected true or false');

const dataDisk = z.looseObject({
  size: size.optional().meta({ description: 'It can grow later, but not shrink.' }),
  name: z
    .string()
    .regex(/^[\w-]{1,20}$/, 'expected up to 20 letters, digits, - and _')
    .optional()
    .meta({
      description: 'Identifies the disk, and is its serial number. Default data1, data2 … by its place in the list.',
    }),
  storage: z.string().optional().meta({ description: 'Where it is created. Default: the storage of the VM.' }),
  backup: flag
    .optional()
    .meta({ description: 'Whether backup jobs of Proxmox include it, set when it is created. Default true.' }),
});

export const proxmox = z
  .strictObject({
    url: z
      .string()
      .regex(/^https:\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@\s]+)(:\d{1,5})?\/?$/, 'expected https://HOST:8006')
      .optional()
      .meta({
        description:
          'https://HOST:8006 of the Proxmox API, any host of its cluster. With it Ichor makes the virtual machine; without, it is only described.',
      }),
    token: referenceOrText.optional().meta({
      description: 'Reference to the API token: USER@REALM!NAME=SECRET, or its secret alone beside `tokenId`.',
    }),
    tokenId: z
      .string()
      .regex(/^[^\s!=]+@[^\s!=]+![A-Za-z][A-Za-z0-9._-]+$/, 'expected USER@REALM!NAME, such as ichor@pve!cli')
      .optional()
      .meta({ description: 'USER@REALM!NAME of the token, when `token` is its secret alone.' }),
    fingerprint: z
      .string()
      .regex(
        /^([0-9a-fA-F]{2}:?){31}[0-9a-fA-F]{2}$/,
        'expected the SHA-256 fingerprint of the certificate: 32 pairs of digits',
      )
      .optional()
      .meta({ description: 'SHA-256 fingerprint of the certificate that the API shows; only that one is taken.' }),
    ca: z.string().optional().meta({
      description: 'File with the authority of that certificate: /etc/pve/pve-root-ca.pem of a Proxmox host.',
    }),
    node: z
      .union(
        [z.string(), z.array(z.string()).min(1, 'expected at least one host')],
        'expected a host or a list of hosts',
      )
      .optional()
      .meta({
        description:
          'The Proxmox host on which the VM is created. With a list, Ichor spreads the VMs over these hosts.',
      }),
    hostReserve: size.optional().meta({
      description:
        'Memory that must stay free for the host itself. If set, a VM that does not fit is refused. Default: a warning below 2GiB.',
    }),
    vmid: whole(100, 999_999_999).optional().meta({ description: 'The number of the VM; Proxmox begins at 100.' }),
    cores: whole(1).optional().meta({ description: 'Cores of each socket. Default 2.' }),
    sockets: whole(1).optional().meta({ description: 'Default 1.' }),
    cpu: z.string().optional().meta({ description: 'Model of the processor: x86-64-v2-AES (default), host, …' }),
    numa: flag.optional(),
    memory: size.optional().meta({ description: 'What the machine has, and never gets more of: 8GiB.' }),
    balloon: size
      .optional()
      .meta({ description: 'Least memory that the host leaves it. Default 0: nothing is taken.' }),
    disk: size.optional().meta({ description: 'Size of its disk, to which Talos is installed.' }),
    disks: z
      .array(dataDisk)
      .optional()
      .meta({ description: 'Data disks. Ichor adds and grows them, and keeps them in a rebuild.' }),
    storage: z.string().optional().meta({ description: 'Storage of its disks. Default local-lvm.' }),
    isoStorage: z.string().optional().meta({ description: 'Storage of its ISO or disk image. Default local.' }),
    source: z.enum(['iso', 'qcow2']).optional().meta({
      description:
        'A new VM boots the ISO (default), or starts from a copy of the disk image (Proxmox VE 8.4 or later).',
    }),
    bridge: z.string().optional().meta({ description: 'Default vmbr0.' }),
    vlan: whole(0, 4094).optional().meta({ description: 'VLAN tag of its network card. 0 removes the tag.' }),
    firewall: flag.optional().meta({ description: 'Proxmox’ own firewall on its network card. Default false.' }),
    machine: z.enum(['q35', 'i440fx']).optional().meta({ description: 'Default q35.' }),
    bios: z.enum(['seabios', 'ovmf']).optional().meta({ description: 'Default ovmf (UEFI).' }),
    scsihw: z.string().optional().meta({ description: 'SCSI controller. Default virtio-scsi-pci.' }),
    agent: flag
      .optional()
      .meta({ description: 'Device of the guest agent. Default: as the image has qemu-guest-agent.' }),
    hostpci: z
      .array(z.union([z.string(), freeMap]))
      .optional()
      .meta({
        description: 'PCI devices, by the names of resource mappings: `gpu`, or `{ mapping: gpu, pcie: true }`.',
      }),
    usb: z
      .array(z.string().regex(/^[a-zA-Z][\w-]*$/, 'expected the name of a USB mapping'))
      .optional()
      .meta({ description: 'USB devices, by the names of resource mappings.' }),
    tpm: flag
      .optional()
      .meta({ description: 'Gives it a TPM 2.0, for disk encryption. Ichor never removes one. Default false.' }),
    onboot: flag.optional().meta({ description: 'Starts with its host. Default true.' }),
    startup: z
      .string()
      .optional()
      .meta({ description: 'Start order on its host: `order=2,up=30`. The token needs Sys.Modify on /.' }),
    protection: flag.optional().meta({ description: 'Proxmox refuses to remove it or its disks. Default false.' }),
    pool: z.string().optional(),
    tags: names.optional().meta({ description: 'Besides the tag `ichor`.' }),
  })
  .meta({ id: 'proxmox' });
