/** A boot can swap device names, so a name is trusted only in the boot in which it was read. */
import { describe, expect, test } from 'vitest';
import { boot, RUNNING, secure, seen, stepOf, volumes } from '../../../../test/support/step-table.ts';
import { identityExpression } from '../../../images/disks/identity.ts';
import { read, type Observation, type ObservedDisk } from '../../../observe/facts/observation.ts';
import type { StepContext } from '../../core/step/step-context.ts';
import { eraseDisk, eraseHeldDisk } from './erase-disk.ts';

const BY_NAME = { disk: '/dev/sdb', bootId: 'planned' };
const BY_SERIAL = { ...BY_NAME, match: identityExpression({ serial: 'old' }) };

function disk(name: string, serial: string): ObservedDisk {
  const hardware = { sizeBytes: 2 ** 37, readonly: false, cdrom: false, transport: 'sata' };
  return { ...hardware, name, devPath: `/dev/${name}`, serial, contents: ['xfs'] };
}

const during = (id: string, ...disks: ObservedDisk[]): Observation =>
  seen(secure('cp-1', RUNNING, boot(id), volumes(), { disks: read(disks, 'test') }));
const PLANNED = during('planned', disk('sdb', 'old'), disk('sdc', 'precious'));
const SWAPPED = during('later', disk('sdb', 'precious'), disk('sdc', 'old'));
const REPLACED = during('later', disk('sdb', 'precious'));

/** A node that is in the boot `bootId` when it is called, and notes the devices that it is told to erase. */
function contextOf(observation: Observation, bootId: string, erased: string[]): StepContext {
  const session = {
    getResource: async () => undefined,
    events: () => [],
    readFile: async () => new TextEncoder().encode(bootId),
    blockDeviceWipe: async ({ device }: { device: string }) => void erased.push(`/dev/${device}`),
    reset: async ({ userDisks }: { userDisks: string[] }) => {
      erased.push(...userDisks);
      return {};
    },
  };
  const reach = {
    reach: async () => ({ kind: 'open', reached: { kind: 'secure' }, session }),
    machines: () => [],
    release() {},
  };
  const { signal } = new AbortController();
  const context = { observation, reach, signal, clearNode: async () => ({ kind: 'accepted' }) };

  return context as unknown as StepContext;
}

describe.each([eraseDisk, eraseHeldDisk])('$kind', (kind) => {
  test.each([
    ['in the planned boot, by its name', BY_NAME, PLANNED, 'planned', ['/dev/sdb']],
    ['under its new name after a reboot', BY_SERIAL, SWAPPED, 'later', ['/dev/sdc']],
    ['not after a reboot, if only its name is known', BY_NAME, SWAPPED, 'later', []],
    ['not if another disk has taken its place', BY_SERIAL, REPLACED, 'later', []],
    ['not if the node has rebooted since it was observed', BY_SERIAL, PLANNED, 'later', []],
  ])('erases the disk %s', async (...[, args, observation, bootId, expected]) => {
    const erased: string[] = [];

    const outcome = await kind.action?.run(stepOf(kind, args), contextOf(observation, bootId, erased));

    expect(erased).toEqual(expected);
    expect(outcome?.kind).toBe(expected.length > 0 ? 'accepted' : 'retry');
  });

  test.each([
    ['only its name is known', BY_NAME, SWAPPED],
    ['another disk has taken its place', BY_SERIAL, REPLACED],
  ])('asks for a new plan after a reboot if %s', (_, args, observation) => {
    expect(kind.judge(stepOf(kind, args), observation, undefined, 0)).toMatchObject({ kind: 'replan' });
  });
});
