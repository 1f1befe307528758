import { describe, expect, it } from 'vitest';
import { makeCluster, makeConfig, makeMachine } from '../../../test/contract/sim/sim-support.ts';
import type { DiskDefinition } from '../definition.ts';
import { createSimulation, type Simulation } from '../simulation.ts';
import { createVirtualClock, type VirtualClock } from '../virtual-clock.ts';
import { applyConfiguration } from './apply.ts';
import { findPartition } from './volumes.ts';
import { startSequence } from './sequences.ts';
import { locationOf, volumeViews } from './volume-views.ts';

const GIB = 2 ** 30;
const MIB = 2 ** 20;

const DISKS: readonly DiskDefinition[] = [
  { name: 'sda', sizeBytes: 64 * GIB, transport: 'ata', serial: 'S6Z1' },
  { name: 'nvme0n1', sizeBytes: 100 * GIB, transport: 'nvme', serial: 'N1' },
];

interface Bench {
  readonly clock: VirtualClock;
  readonly simulation: Simulation;
  /** Applies the config with these extra documents, like `talosctl apply-config --mode no-reboot` on a running node. */
  apply(documents: string): Promise<void>;
  reboot(): Promise<void>;
  reset(labels: readonly string[]): Promise<void>;
  /** One line per volume, such as `u-data ready /dev/nvme0n1p1 10.0 GiB`. Any error text is appended. */
  volumes(): readonly string[];
}

async function running(
  documents: string,
  options: { talos?: string; disks?: readonly DiskDefinition[]; runs?: string } = {},
): Promise<Bench> {
  const { talos = 'v1.13.9', disks = DISKS, runs = talos } = options;
  const clock = createVirtualClock();
  const cluster = await makeCluster('https://10.0.4.101:6443');
  const simulation = createSimulation({ clock, seed: 'volumes', machines: [makeMachine(1, { talos, disks })] });
  simulation.power('m1', 'on');
  await clock.advance(60_000);
  const send = async (more: string, mode: 'auto' | 'no-reboot', ms: number): Promise<void> => {
    const text = makeConfig(cluster, { role: 'controlplane', hostname: 'node-1', talos: runs, extra: more });
    const reply = simulation.act('m1', (turn) =>
      applyConfiguration(turn, { text, mode, isDryRun: false }, simulation.validator),
    );
    expect(reply).toMatchObject({ kind: 'applied' });
    await clock.advance(ms);
  };
  await send(documents, 'auto', 150_000);

  return {
    clock,
    simulation,
    apply: (more) => send(more, 'no-reboot', 5_000),
    async reboot() {
      simulation.act('m1', (turn) => startSequence(turn, 'reboot', {}));
      await clock.advance(60_000);
    },
    async reset(labels) {
      simulation.act('m1', (turn) =>
        startSequence(turn, 'reset', { reset: { wholeDisk: false, labels, reboot: true, graceful: false } }),
      );
      await clock.advance(90_000);
    },
    volumes: () =>
      volumeViews(simulation.view('m1').machine).map((volume) =>
        [
          volume.id,
          volume.phase,
          locationOf(volume) ?? '-',
          volume.size === undefined ? '-' : `${(volume.size / GIB).toFixed(1)} GiB`,
          ...(volume.error === undefined ? [] : [volume.error]),
        ].join(' '),
      ),
  };
}

function userVolume(name: string, provisioning: string, more = ''): string {
  return `---\napiVersion: v1alpha1\nkind: UserVolumeConfig\nname: ${name}\nprovisioning: ${provisioning}\n${more}`;
}

const NVME = 'diskSelector: {match: "disk.transport == \'nvme\'"}';
const CAP = '---\napiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nprovisioning: {maxSize: 20GiB}\n';

describe('volumes of a simulated machine', () => {
  it('EPHEMERAL fills the system disk unless it has a maxSize', async () => {
    const open = await running('');
    const capped = await running(CAP);

    expect(open.volumes()).toEqual([
      'META ready /dev/sda2 0.0 GiB',
      'STATE ready /dev/sda3 0.1 GiB',
      'EPHEMERAL ready /dev/sda4 61.8 GiB',
    ]);
    expect(capped.volumes()).toContain('EPHEMERAL ready /dev/sda4 20.0 GiB');
  });

  it('non-growing volumes are created first, and a growing volume fills the remaining space', async () => {
    const bench = await running(
      userVolume('rest', `{${NVME}, minSize: 1GiB, grow: true}`) +
        userVolume('fixed', `{${NVME}, minSize: 30GiB, maxSize: 30GiB}`),
    );

    expect(bench.volumes().filter((line) => line.startsWith('u-'))).toEqual([
      'u-fixed ready /dev/nvme0n1p1 30.0 GiB',
      'u-rest ready /dev/nvme0n1p2 70.0 GiB',
    ]);
  });

  it('applying a volume document to a running node creates the partition immediately', async () => {
    const bench = await running('');
    const boots = bench.simulation.view('m1').machine.boots;

    await bench.apply(userVolume('data', `{${NVME}, minSize: 10GB, maxSize: 10GB}`));

    expect(bench.volumes()).toContain('u-data ready /dev/nvme0n1p1 9.3 GiB');
    expect(findPartition(bench.simulation.view('m1').machine, 'u-data')?.partition.size).toBe(10e9);
    expect(bench.simulation.view('m1').machine.boots).toBe(boots);
  });

  it("a volume with no matching disk or too little space fails with Talos' error text, and is created once it fits", async () => {
    const bench = await running(
      userVolume('lost', '{diskSelector: {match: "disk.transport == \'scsi\'"}, minSize: 1GiB}') +
        userVolume('large', `{${NVME}, minSize: 200GiB}`),
    );

    expect(bench.volumes().slice(3)).toEqual([
      'u-large failed - - no disks matched for volume (1 matched selector): 1 have not enough space, 0 have wrong format, 0 have other issues',
      // The wave is not provisioned, so later entries in it wait (volume_manager.go).
      'u-lost waiting - -',
    ]);

    await bench.apply(userVolume('lost', '{diskSelector: {match: "disk.transport == \'scsi\'"}, minSize: 1GiB}'));

    expect(bench.volumes().slice(3)).toEqual(['u-lost failed - - no disks matched selector for volume']);

    await bench.apply(userVolume('large', `{${NVME}, minSize: 20GiB, maxSize: 20GiB}`));

    expect(bench.volumes().slice(3)).toEqual(['u-large ready /dev/nvme0n1p1 20.0 GiB']);
  });

  it('other volumes wait while EPHEMERAL cannot be created', async () => {
    const bench = await running(
      '---\napiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nprovisioning: {minSize: 500GiB}\n' +
        userVolume('data', `{${NVME}, minSize: 1GiB}`),
    );

    expect(bench.volumes().slice(2)).toEqual([expect.stringContaining('EPHEMERAL failed'), 'u-data waiting - -']);
    expect(bench.simulation.view('m1').run?.services['cri']?.state).toBe('Waiting');
  });

  it('lowering maxSize changes nothing; raising it grows the volume into adjacent free space at the next boot', async () => {
    const bench = await running(userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 40GiB, grow: true}`));

    await bench.apply(userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 20GiB, grow: true}`));
    await bench.reboot();
    expect(bench.volumes()).toContain('u-data ready /dev/nvme0n1p1 40.0 GiB');

    await bench.apply(userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 60GiB, grow: true}`));
    expect(bench.volumes()).toContain('u-data ready /dev/nvme0n1p1 40.0 GiB');
    await bench.reboot();
    expect(bench.volumes()).toContain('u-data ready /dev/nvme0n1p1 60.0 GiB');
  });

  it('a volume that is no longer declared is released, and its partition is kept', async () => {
    const bench = await running(userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 10GiB}`));

    await bench.apply('');

    expect(bench.volumes().some((line) => line.startsWith('u-data'))).toBe(false);
    expect(findPartition(bench.simulation.view('m1').machine, 'u-data')?.partition.size).toBe(10 * GIB);
  });

  it.each([
    ['v1.11.6', 40],
    ['v1.12.11', 20],
    ['v1.13.9', 20],
  ])(
    'Talos %s: a volume reset by its label comes back with %i GiB; before 1.12 the partition keeps its size',
    async (talos, gib) => {
      const bench = await running(
        userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 40GiB}`) +
          userVolume('other', `{${NVME}, minSize: 5GiB, maxSize: 5GiB}`),
        { talos },
      );
      const other = findPartition(bench.simulation.view('m1').machine, 'u-other')?.partition;
      const smaller =
        userVolume('data', `{${NVME}, minSize: 10GiB, maxSize: 20GiB}`) +
        userVolume('other', `{${NVME}, minSize: 5GiB, maxSize: 5GiB}`);
      await bench.apply(smaller);

      await bench.reset(['u-data']);

      expect(bench.volumes()).toContain(`u-data ready /dev/nvme0n1p2 ${gib}.0 GiB`);
      expect(findPartition(bench.simulation.view('m1').machine, 'u-other')?.partition).toEqual(other);
    },
  );

  it.each([
    ['v1.11.6', '61.8'],
    ['v1.13.9', '20.0'],
  ])('Talos %s: after adding a maxSize and resetting EPHEMERAL, its size is %s GiB', async (talos, gib) => {
    const bench = await running('', { talos });
    await bench.apply(CAP);

    await bench.reset(['EPHEMERAL']);

    expect(bench.volumes()).toContain(`EPHEMERAL ready /dev/sda4 ${gib} GiB`);
  });

  it('turning encryption on or off for an existing volume makes the volume fail at the next boot', async () => {
    const bench = await running(
      userVolume('plain', `{${NVME}, minSize: 5GiB, maxSize: 5GiB}`) +
        userVolume(
          'secret',
          `{${NVME}, minSize: 6GiB, maxSize: 6GiB}`,
          'encryption: {provider: luks2, keys: [{nodeID: {}, slot: 0}]}\n',
        ),
    );
    await bench.apply(
      userVolume(
        'plain',
        `{${NVME}, minSize: 5GiB, maxSize: 5GiB}`,
        'encryption: {provider: luks2, keys: [{nodeID: {}, slot: 0}]}\n',
      ) + userVolume('secret', `{${NVME}, minSize: 6GiB, maxSize: 6GiB}`),
    );

    await bench.reboot();

    expect(bench.volumes().slice(3)).toEqual([
      expect.stringContaining('block dev type mismatch: xfs != luks'),
      expect.stringContaining('volume is encrypted, but no encryption config provided'),
    ]);
  });

  it.each(['lvm', 'ceph'] as const)('a disk with %s on it is of the wrong format, and is not touched', async (kind) => {
    const disks = DISKS.map((disk) => (disk.name === 'nvme0n1' ? { ...disk, holds: { kind } } : disk));
    const bench = await running(userVolume('data', `{${NVME}, minSize: 1GiB}`), { disks });

    expect(bench.volumes()[3]).toContain('0 have not enough space, 1 have wrong format');
    expect(bench.simulation.view('m1').machine.contents['nvme0n1']?.format).not.toBe('');
  });

  it('an install writes a new partition table, whatever the disk contained', async () => {
    const disks = DISKS.map((disk) => (disk.name === 'sda' ? { ...disk, holds: { kind: 'windows' as const } } : disk));
    const bench = await running('', { disks });

    expect(bench.simulation.view('m1').machine.contents['sda']?.partitions.map(({ label }) => label)).toEqual([
      'EFI',
      'META',
      'STATE',
      'EPHEMERAL',
    ]);
  });

  it('Talos does not install over an existing installation until the disk is wiped from the boot menu', async () => {
    const disks = DISKS.map((disk) =>
      disk.name === 'sda' ? { ...disk, holds: { kind: 'talos' as const, talos: 'v1.12.4' } } : disk,
    );
    const before = await running('', { disks, runs: 'v1.12.4' });
    const { machine } = before.simulation.view('m1');
    expect(machine.run?.version.text).toBe('v1.12.4');

    before.simulation.fault('m1', { kind: 'boot-entry', entry: 'reset' });
    await before.clock.advance(60_000);

    const after = before.simulation.view('m1');
    expect(after.machine.installation).toBeUndefined();
    expect(after.run).toMatchObject({ source: 'media', stage: 'maintenance' });
    expect(after.machine.contents['sda']?.partitions).toEqual([]);
  });

  it('partitions are consecutive, aligned to whole mebibytes, and never overlap', async () => {
    const bench = await running(
      userVolume('a', `{${NVME}, minSize: 1000000001, maxSize: 1000000001}`) +
        userVolume('b', `{${NVME}, minSize: 3GB, maxSize: 3GB}`),
    );

    const partitions = bench.simulation.view('m1').machine.contents['nvme0n1']?.partitions ?? [];

    expect(partitions.map(({ size }) => size)).toEqual([1000000001, 3e9]);
    expect(partitions.every(({ offset }) => offset % MIB === 0)).toBe(true);
    expect(partitions[1]?.offset).toBeGreaterThanOrEqual((partitions[0]?.offset ?? 0) + (partitions[0]?.size ?? 0));
  });
});
