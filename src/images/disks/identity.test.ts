import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import type { DiskFacts } from './disk.ts';
import { diskIdentity, renderIdentity } from './identity.ts';
import { resolveDiskSelector } from './selector.ts';
import { diskPathExpression } from '../../talos/disk-path.ts';

const BY_ID = '/dev/disk/by-id/usb-bridge';
const BY_PATH = '/dev/disk/by-path/pci-0000:00:05.0-scsi-0:0:0:1';

function disk(number: number, facts: Partial<DiskFacts>): DiskFacts {
  return {
    devPath: `/dev/sd${'abcd'[number]}`,
    sizeBytes: 1,
    readonly: false,
    cdrom: false,
    transport: 'usb',
    ...facts,
  };
}

test.each([
  ['a serial number', { serial: 'A', wwid: 'naa.1' }, {}, { serial: 'A' }],
  ['a shared serial number', { serial: 'A', wwid: 'naa.1' }, { serial: 'A' }, { wwid: 'naa.1' }],
  ['only links', { symlinks: [BY_PATH, BY_ID] }, { model: 'other' }, BY_ID],
  ['a link that its twin may get', { symlinks: [BY_ID, BY_PATH] }, {}, BY_PATH],
  [
    'links of this boot or its content',
    { symlinks: ['/dev/disk/by-diskseq/1', '/dev/disk/by-id/lvm-pv-uuid-a'] },
    { model: 'other' },
    undefined,
  ],
])('a disk with %s gets a stable identity, if it has one', (_, own, other, expected) => {
  expect(diskIdentity(disk(0, own), [disk(0, own), disk(1, other)])).toEqual(expected);
});

test('a pasted identity selects exactly its disk, even if the device names change', async () => {
  const value = fc.constantFrom('', 'A', 'AB', 'A*', '007', 'a  b');
  const facts = fc.record({ serial: value, wwid: value, model: value, transport: fc.constantFrom('', 'virtio') });
  await fc.assert(
    fc.property(fc.array(facts, { minLength: 1, maxLength: 4 }), fc.nat(3), (all, shift) => {
      const boot = (offset: number): readonly DiskFacts[] =>
        all.map((one, index) => disk((index + offset) % all.length, { ...one, symlinks: [`${BY_PATH}${index}`] }));
      for (const [index, one] of boot(0).entries()) {
        const pasted = parse(`{ disk: ${renderIdentity(diskIdentity(one, boot(0)) ?? '')} }`).disk;
        const selector = typeof pasted === 'string' ? diskPathExpression(pasted) : pasted;

        expect(resolveDiskSelector(selector, { disks: boot(shift) })).toEqual({
          kind: 'one',
          disk: boot(shift)[index],
        });
      }
    }),
  );
});
