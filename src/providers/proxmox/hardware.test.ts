import { expect, test } from 'vitest';
import type { VirtualMachine } from '../../spec/virtual-machine.ts';
import { editedOptions, hardwareEdits, largerDisks } from './hardware.ts';
import type { PendingOptions, VmOptions } from './port.ts';

const GIB = 2n ** 30n;
const WANTED: VirtualMachine = {
  vmid: 301,
  cores: 4,
  cpu: 'host',
  memoryBytes: 8n * GIB,
  diskBytes: 64n * GIB,
  bridge: 'vmbr0',
  vlan: 4,
  bios: 'ovmf',
  hasMoreDisks: false,
  tags: [],
};
const CARD = 'virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1';
/** A config that matches the file, in the order and spelling that Proxmox returns. */
const SAME = {
  cores: 4,
  cpu: 'host,flags=+aes',
  memory: 'current=8192',
  bios: 'ovmf',
  scsi0: 'local-lvm:vm-301-disk-1,discard=on,size=64G,ssd=1',
  net0: `${CARD},tag=4`,
  agent: '1',
};
const CSI = 'local-lvm:vm-9999-pvc-1,size=5G,wwn=0x5056432d49443031';
const DATA = { disks: [{ name: 'data1', sizeBytes: 100n * GIB }] };
const NEW_DISK = 'local-lvm:100,discard=on,ssd=1,serial=data1';

const ROWS: readonly (readonly [string, Partial<VirtualMachine>, VmOptions, readonly string[], PendingOptions?])[] = [
  ['a VM that matches the file has no differences', {}, {}, []],
  [
    'changing cores or memory needs a power-off',
    { cores: 6, memoryBytes: 4n * GIB },
    {},
    ['cold set cores=6', 'cold set memory=4096'],
  ],
  ['changing the CPU type keeps its flags', { cpu: 'x86-64-v3' }, {}, ['cold set cpu=x86-64-v3,flags=+aes']],
  ['a pending value does not count as applied', { cores: 6 }, {}, ['cold set cores=6'], { cores: '6' }],
  ['a pending value that contradicts the file is reverted', {}, {}, ['live revert cores=4'], { cores: '6' }],
  ['a pending value is kept if the file omits the setting', {}, {}, [], { sockets: '2' }],
  ['a NIC keeps its MAC when its VLAN changes', { vlan: 5 }, {}, [`network set net0=${CARD},tag=5`]],
  ['VLAN 0 removes the tag', { vlan: 0 }, {}, [`network set net0=${CARD}`]],
  ['changing the firmware needs a new VM', { bios: 'seabios' }, {}, ['replace set bios=seabios']],
  ['a smaller disk grows', { diskBytes: 80n * GIB }, {}, ['live grow scsi0=80']],
  ['a larger disk is left alone', { diskBytes: 32n * GIB }, {}, []],
  ['a CSI volume is left alone', {}, { scsi1: CSI }, []],
  [
    'a new disk skips the slots that the CSI driver uses',
    DATA,
    { scsi1: CSI },
    [`live allocate scsi2=${NEW_DISK},wwn=0x35b41362bc82b7f3`],
  ],
  [
    'a disk is found by its name',
    DATA,
    { scsi1: 'a:vm-301-disk-5,serial=x,size=1G', scsi7: 'a:vm-301-disk-2,serial=data1,size=1T' },
    [],
  ],
  [
    'a disk without a name is matched in order',
    DATA,
    { virtio1: 'a:301/vm-301-disk-2.qcow2,size=50G' },
    ['live grow virtio1=100'],
  ],
  [
    'a pending disk needs a power-off',
    DATA,
    {},
    [`cold allocate scsi2=${NEW_DISK},wwn=0x35b41362bc82b7f3`],
    { scsi1: 'a:vm-301-disk-2,serial=data1,size=100G' },
  ],
  ['a TPM is added in version 2', { tpm: true }, {}, ['cold allocate tpmstate0=local-lvm:1,version=v2.0']],
  [
    'a TPM is never removed',
    { tpm: false },
    { tpmstate0: 'a:vm-301-disk-3' },
    ['replace allocate tpmstate0=local-lvm:1,version=v2.0'],
  ],
  [
    'mappings follow the list, and a raw device stays',
    { hostpci: [{ mapping: 'gpu', options: { pcie: '1' } }] },
    { hostpci0: '0000:01:00', hostpci1: 'mapping=nic' },
    ['cold set hostpci2=mapping=gpu,pcie=1', 'cold delete hostpci1=none'],
  ],
  ['devices are kept if the file has no list', {}, { hostpci0: 'mapping=nic', usb0: 'mapping=zigbee' }, []],
  ['a USB device is hot-plugged', { usb: ['zigbee'] }, {}, ['live set usb0=mapping=zigbee']],
  ['a start order is compared by its values', { startup: 'up=30,2' }, { startup: 'order=2,up=30' }, []],
  ['tags are added to existing tags', { tags: ['K8s', 'a'] }, { tags: 'ichor;k8s' }, ['live set tags=ichor;k8s;a']],
  ['the guest agent follows the image', {}, { agent: '0,type=virtio' }, ['cold set agent=enabled=1,type=virtio']],
  ['the file overrides the image', { agent: false }, {}, ['cold set agent=enabled=0']],
];

test.each(ROWS.map((row) => [row[0], row] as const))('%s', (_, [, wish, config, expected, pending]) => {
  const edits = hardwareEdits({ vm: { ...WANTED, ...wish }, hasGuestAgent: true }, { ...SAME, ...config }, pending);

  const sent = editedOptions(edits, { ...SAME, ...config });
  expect(edits.map(({ change, action, option }) => `${change} ${action} ${option}=${sent[option]}`)).toEqual(expected);
});

test.each<[string, Partial<VirtualMachine>, VmOptions, readonly string[]]>([
  ['an equal disk', {}, {}, []],
  ['a size that is rounded up', { diskBytes: 64n * GIB - 1000n }, { scsi0: 'a:vm-301-disk-1,size=65540M' }, []],
  ['the system disk', { diskBytes: 32n * GIB }, {}, ['disk']],
  ['a data disk', DATA, { scsi1: 'a:vm-301-disk-2,size=200G,serial=data1' }, ['disks.data1']],
])('disks that the file wants smaller: %s', (_, wanted, config, keys) => {
  expect(largerDisks({ ...WANTED, ...wanted }, { ...SAME, ...config }).map(({ key }) => key)).toEqual(keys);
});
