/** Parses and applies the initial contents of simulated disks, given as `worker-1=ceph` or `cp-1/sda=talos`. */
import { IchorError } from '../base/errors.ts';
import type { DiskDefinition, DiskHolding, MachineDefinition } from './definition.ts';

const DISK_CONTENT_KINDS = [
  'talos',
  'lvm',
  'ceph',
  'zfs',
  'windows',
  'linux',
  'mbr',
  'lvm-active',
  'boot-stick',
] as const;

const BOOT_STICK: DiskDefinition = { name: 'sdz', sizeBytes: 32e9, transport: 'usb' };

/** An entry without a disk name applies to the first disk. `talosConfig` supplies the config in STATE for `talos` entries. */
export function withInitialDiskContents(
  machines: readonly MachineDefinition[],
  holdings: readonly string[],
  talosConfig: (machine: string) => string | undefined,
): readonly MachineDefinition[] {
  return holdings
    .map(parseDiskContentEntry)
    .reduce((changed, holding) => withDiskContent(changed, holding, talosConfig), machines);
}

interface DiskContentEntry {
  readonly text: string;
  readonly machine: string;
  readonly disk?: string;
  readonly kind: (typeof DISK_CONTENT_KINDS)[number];
}

function parseDiskContentEntry(text: string): DiskContentEntry {
  const match = /^([^/=]+)(?:\/([^=]+))?=(.+)$/.exec(text);
  const kind = DISK_CONTENT_KINDS.find((candidate) => candidate === match?.[3]);
  const [, machine, disk] = match ?? [];
  if (machine === undefined || kind === undefined)
    throw new IchorError('invalid-input', `${text} is not a valid description of disk content`, {
      hint: `Write NODE=KIND or NODE/DISK=KIND; kinds are ${DISK_CONTENT_KINDS.join(', ')}.`,
    });

  return { text, machine, kind, disk: disk === undefined ? undefined : disk.replace(/^\/dev\//, '') };
}

function withDiskContent(
  machines: readonly MachineDefinition[],
  holding: DiskContentEntry,
  talosConfig: (machine: string) => string | undefined,
): readonly MachineDefinition[] {
  const machine = machines.find(({ name }) => name === holding.machine);
  const name = holding.disk ?? machine?.disks[0]?.name;
  if (machine?.disks.some((disk) => disk.name === name) !== true)
    throw new IchorError(
      'not-found',
      `${holding.text}: there is no such simulated ${machine === undefined ? 'machine' : 'disk'}`,
      {
        hint:
          machine === undefined
            ? `The machines are ${machines.map((known) => known.name).join(', ')}.`
            : `Its disks are ${machine.disks.map((disk) => disk.name).join(', ')}.`,
      },
    );

  const holds = holdingOf(holding, machine, talosConfig(holding.machine));
  const isNewStick = holding.kind === 'boot-stick' && holding.disk === undefined;
  const disks = isNewStick
    ? [...machine.disks, { ...BOOT_STICK, holds }]
    : machine.disks.map((disk) => (disk.name === name ? { ...disk, holds } : disk));

  return machines.map((other) => (other === machine ? { ...machine, disks } : other));
}

function holdingOf({ kind }: DiskContentEntry, { media }: MachineDefinition, config: string | undefined): DiskHolding {
  if (kind === 'boot-stick')
    return { kind: 'iso', label: media && `TALOS_${media.talos.toUpperCase().replaceAll(/[.-]/g, '_')}` };
  if (kind !== 'talos') return { kind };
  return { kind, config };
}
