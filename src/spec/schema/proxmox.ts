/** The keys of a Proxmox VE virtual machine, named as in the Proxmox API where possible. */
import * as z from 'zod';
import { freeMap, mac, names, referenceOrText, size } from './scalars.ts';

const integerInRange = (least: number, most = 2 ** 31): z.ZodInt =>
  z.int('expected a whole number').min(least, `expected at least ${least}`).max(most, `expected at most ${most}`);
const flag = z.boolean('expected true or false');

const dataDisk = z.looseObject({
  size: size.optional(),
  name: z
    .string()
    .regex(/^[\w-]{1,20}$/, 'expected up to 20 letters, digits, - and _')
    .optional(),
  storage: z.string().optional(),
  backup: flag.optional(),
});

const mtu = integerInRange(1, 65_520).refine(
  (value) => value === 1 || value >= 576,
  'expected 576 to 65520, or 1 for the MTU of the bridge',
);

const nic = z.strictObject({
  bridge: z
    .string('expected the name of a bridge, such as vmbr1')
    .regex(/^[\w.-]+$/, 'expected the name of a bridge, such as vmbr1'),
  vlan: integerInRange(0, 4094).optional(),
  mtu: mtu.optional(),
  firewall: flag.optional(),
  mac: mac.optional(),
});

export const proxmox = z
  .strictObject({
    url: z
      .string()
      .regex(/^https:\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@\s]+)(:\d{1,5})?\/?$/, 'expected https://HOST:8006')
      .optional(),
    token: referenceOrText.optional(),
    tokenId: z
      .string()
      .regex(/^[^\s!=]+@[^\s!=]+![A-Za-z][A-Za-z0-9._-]+$/, 'expected USER@REALM!NAME, such as ichor@pve!cli')
      .optional(),
    fingerprint: z
      .string()
      .regex(
        /^([0-9a-fA-F]{2}:?){31}[0-9a-fA-F]{2}$/,
        'expected the SHA-256 fingerprint of the certificate: 32 pairs of digits',
      )
      .optional(),
    ca: z.string().optional(),
    node: z
      .union(
        [z.string(), z.array(z.string()).min(1, 'expected at least one host')],
        'expected a host or a list of hosts',
      )
      .optional(),
    hostReserve: size.optional(),
    vmid: integerInRange(100, 999_999_999).optional(),
    cores: integerInRange(1).optional(),
    sockets: integerInRange(1).optional(),
    cpu: z.string().optional(),
    numa: flag.optional(),
    memory: size.optional(),
    balloon: size.optional(),
    disk: size.optional(),
    disks: z.array(dataDisk).optional(),
    storage: z.string().optional(),
    isoStorage: z.string().optional(),
    source: z.enum(['iso', 'qcow2']).optional(),
    bridge: z.string().optional(),
    vlan: integerInRange(0, 4094).optional(),
    firewall: flag.optional(),
    mtu: mtu.optional(),
    nics: z.array(nic).max(31, 'a VM supports at most 31 additional cards').optional(),
    machine: z.enum(['q35', 'i440fx']).optional(),
    bios: z.enum(['seabios', 'ovmf']).optional(),
    scsihw: z.string().optional(),
    agent: flag.optional(),
    hostpci: z.array(z.union([z.string(), freeMap])).optional(),
    usb: z.array(z.string().regex(/^[a-zA-Z][\w-]*$/, 'expected the name of a USB mapping')).optional(),
    tpm: flag.optional(),
    onboot: flag.optional(),
    startup: z.string().optional(),
    protection: flag.optional(),
    pool: z.string().optional(),
    tags: names.optional(),
  })
  .meta({ id: 'proxmox' });
