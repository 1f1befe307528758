import { describe, expect, it } from 'vitest';
import { makeMachine } from '../../../test/contract/sim/sim-support.ts';
import type { DesiredInstall } from './config.ts';
import { chooseDisk } from './disk-selector.ts';
import { newMachine } from './state.ts';

const MACHINE = newMachine(
  makeMachine(1, {
    disks: [
      { name: 'sda', sizeBytes: 32e9, transport: 'usb', model: 'Stick', serial: 'U1' },
      { name: 'sdb', sizeBytes: 4e12, transport: 'ata', model: 'WD Red', serial: 'H1', rotational: true },
      { name: 'nvme0n1', sizeBytes: 1e12, transport: 'nvme', model: 'Samsung 990', serial: 'N1' },
    ],
  }),
  'seed',
);

function choose(wish: Partial<DesiredInstall>): string | undefined {
  const choice = chooseDisk(MACHINE, { wipe: false, isUnattended: false, reboots: true, ...wish });
  return choice.kind === 'found' ? choice.disk.name : undefined;
}

describe('selecting the install disk', () => {
  it.each<readonly [string, Partial<DesiredInstall>, string | undefined]>([
    ['a device', { device: '/dev/sdb' }, 'sdb'],
    ['a device that is not there', { device: '/dev/vda' }, undefined],
    ['a udev name', { device: '/dev/disk/by-id/nvme-Samsung_990_N1' }, 'nvme0n1'],
    ['a type', { selector: { type: 'nvme' } }, 'nvme0n1'],
    ['a spinning disk', { selector: { type: 'hdd' } }, 'sdb'],
    ['a model with a wildcard', { selector: { model: 'Samsung*' } }, 'nvme0n1'],
    ['a minimum size', { selector: { size: '>= 500GB' } }, 'sdb'],
    ['a maximum size', { selector: { size: '<= 64GB' } }, 'sda'],
    ['a type and a serial of different disks', { selector: { type: 'nvme', serial: 'H1' } }, undefined],
    ['an expression', { match: 'disk.transport == "nvme" && !system_disk' }, 'nvme0n1'],
    ['an expression with a size', { match: 'disk.size > 500u * GB && !disk.rotational' }, 'nvme0n1'],
    ['an expression with a glob', { match: 'glob("WD*", disk.model)' }, 'sdb'],
    ['an expression by path', { match: 'disk.dev_path == "/dev/sda"' }, 'sda'],
    ['an expression that cannot be evaluated', { match: 'disk.nosuch == 1' }, undefined],
  ])('%s', (_, wish, expected) => {
    expect(choose(wish)).toBe(expected);
  });

  it('a removed disk is not selected', () => {
    const choice = chooseDisk(
      { ...MACHINE, missingDisks: ['sdb'] },
      { device: '/dev/sdb', wipe: false, isUnattended: false, reboots: true },
    );

    expect(choice).toMatchObject({ kind: 'missing' });
  });
});
