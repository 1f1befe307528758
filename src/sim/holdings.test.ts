import { describe, expect, it } from 'vitest';
import { makeMachine } from '../../test/contract/sim/sim-support.ts';
import { withInitialDiskContents } from './holdings.ts';

const MACHINES = [
  makeMachine(1, {
    disks: [
      { name: 'sda', sizeBytes: 64e9, transport: 'ata' },
      { name: 'nvme0n1', sizeBytes: 1e12, transport: 'nvme' },
    ],
  }),
];

describe('initial disk contents', () => {
  it('an entry applies to the first disk unless it names a disk', () => {
    const [machine] = withInitialDiskContents(MACHINES, ['m1=ceph', 'm1/nvme0n1=talos'], () => 'config');

    expect(machine?.disks.map(({ holds }) => holds)).toEqual([{ kind: 'ceph' }, { kind: 'talos', config: 'config' }]);
  });

  it('a boot stick is labelled with the Talos that it boots', () => {
    const machines = [makeMachine(1, { media: { talos: 'v1.12.1' } })];

    const [machine] = withInitialDiskContents(machines, ['m1=boot-stick'], () => undefined);

    expect(machine?.disks.at(-1)?.holds).toEqual({ kind: 'iso', label: 'TALOS_V1_12_1' });
  });

  it.each([
    ['m1=btrfs', 'is not a valid description of disk content'],
    ['m2=ceph', 'no such simulated machine'],
    ['m1/sdz=ceph', 'no such simulated disk'],
  ])('refuses %s', (text, why) => {
    expect(() => withInitialDiskContents(MACHINES, [text], () => undefined)).toThrow(why);
  });
});
