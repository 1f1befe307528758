import { expect, test } from 'vitest';
import type { DiscoveredMachine } from '../../observe/discovery/discover.ts';
import { renderMachines } from './discovered.ts';

test('each disk has a line of its own, which says what it holds', () => {
  const disk = { devPath: '/dev/sda', sizeBytes: 500e9, contents: [], selector: { serial: 'S1' } };
  const machine = {
    kind: 'maintenance',
    address: '10.0.4.57',
    talos: 'v1.14.1',
    identity: { macs: ['00:23:24:00:00:01'] },
    disks: [disk, { ...disk, devPath: '/dev/sdb', selector: { serial: 'S2' }, foreign: ['Windows on /dev/sdb1'] }],
    hardware: ['intel'],
  } as unknown as DiscoveredMachine;

  expect(renderMachines([machine]).split('\n')).toEqual([
    'ADDRESS     STATE         NODE              TALOS     MAC',
    '10.0.4.57   maintenance   not in the file   v1.14.1   00:23:24:00:00:01',
    '  /dev/sda 500 GB { serial: "S1" }',
    '  /dev/sdb 500 GB { serial: "S2" }, holds Windows',
    '  hardware: intel',
  ]);
});

test('a VIP stands in the row of the machine that holds it', () => {
  const machine = { kind: 'secure', node: 'cp-1', identity: { macs: ['00:23:24:00:00:01'] }, disks: [], hardware: [] };
  const found = [
    { ...machine, address: '10.0.4.10', isShared: true },
    { ...machine, address: '10.0.4.11' },
  ] as unknown as readonly DiscoveredMachine[];

  expect(renderMachines(found).split('\n').slice(1)).toEqual([
    expect.stringMatching(/^10.0.4.11 +secure, VIP 10.0.4.10 /),
  ]);
  expect(renderMachines(found.slice(0, 1))).toMatch(/^10.0.4.10 +secure, VIP /m);
});
