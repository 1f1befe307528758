import { expect, test } from 'vitest';
import type { VirtualMachine } from '../../spec/virtual-machine.ts';
import { hardwareDifferences } from './hardware.ts';

const GIB = 2n ** 30n;
const WANTED: VirtualMachine = {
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
/** As Proxmox writes it back: in its own order and spelling. */
const SAME = {
  cores: 4,
  cpu: 'host,flags=+aes',
  memory: 'current=8192',
  bios: 'ovmf',
  scsi0: 'local-lvm:vm-301-disk-1,discard=on,size=64G,ssd=1',
  net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1,tag=4',
  agent: '1',
};

test('a machine that is as wanted has no differences, however Proxmox spells it; what the spec does not name is not looked at', () => {
  expect(hardwareDifferences(WANTED, SAME, true)).toEqual([]);
  expect(hardwareDifferences({ hasMoreDisks: false, tags: [] }, SAME, undefined)).toEqual([]);
});

test('each difference says what it takes: nothing, a stop and a start, or another machine', () => {
  const other = { ...SAME, cores: 2, memory: '4096', net0: 'virtio=BC:24:11:00:00:01,bridge=vmbr1', bios: 'seabios' };

  expect(hardwareDifferences(WANTED, other, true)).toEqual([
    { key: 'cores', from: '2', to: '4', change: 'cold' },
    { key: 'memory', from: '4096 MiB', to: '8192 MiB', change: 'cold' },
    { key: 'bridge', from: 'vmbr1', to: 'vmbr0', change: 'live' },
    { key: 'vlan', from: 'none', to: '4', change: 'live' },
    { key: 'bios', from: 'seabios', to: 'ovmf', change: 'replace' },
  ]);
});

test.each([
  ['32G', 'live'],
  ['131072M', 'replace'],
] as const)('a disk of %s only grows: %s', (size, change) => {
  const config = { ...SAME, scsi0: `local-lvm:vm-301-disk-1,size=${size}` };

  expect(hardwareDifferences(WANTED, config, true)).toMatchObject([{ key: 'disk', to: '64 GiB', change }]);
});

// @proves S2-7
test('the flag of the guest agent follows the image', () => {
  expect(hardwareDifferences(WANTED, { ...SAME, agent: 'enabled=0' }, true)).toMatchObject([
    { key: 'agent', from: 'off', to: 'on' },
  ]);
  expect(hardwareDifferences({ ...WANTED, agent: false }, SAME, true)).toMatchObject([{ from: 'on', to: 'off' }]);
});
