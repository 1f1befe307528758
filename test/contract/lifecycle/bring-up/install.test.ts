/** Installing simulated machines: what may be written over, on which disk, and what a person hears when it does not come about. */
import { describe, expect, test } from 'vitest';
import type { DiskDefinition } from '../../../../src/sim/definition.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import type { Shape } from '../../../support/cluster-shape.ts';

const GIB = 2 ** 30;
const USED: DiskDefinition = {
  name: 'sdb',
  sizeBytes: 64 * GIB,
  transport: 'ata',
  serial: 'OLD',
  holds: { kind: 'linux' },
};
const EMPTY: DiskDefinition = { name: 'sda', sizeBytes: 64 * GIB, transport: 'ata', serial: 'S6Z1' };

function oneNode(
  disks: readonly DiskDefinition[],
  disk: string,
  more: Partial<Shape> & WorldOptions = {},
): Promise<OperatorWorld> {
  return operatorWorld(
    { controlPlanes: 1, ...more },
    {
      machine: (made) => ({ ...made, disks }),
      edit: (config) => config.replace('disk: /dev/sda', `disk: ${disk}`),
      ...more,
    },
  );
}

function installedOn(world: OperatorWorld): string | undefined {
  return world.simulation.view('cp-1').machine.installation?.disk;
}

describe('a disk with data on it', () => {
  test.each(['/dev/disk/by-id/ata-OLD', '/dev/sdb'])(
    'is not written over unasked when the config names it %s and the cluster file another disk',
    async (disk) => {
      const world = await oneNode([EMPTY, USED], disk);

      const result = await world.apply();

      expect(result).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:cp-1/sdb') });
      expect(installedOn(world)).toBeUndefined();
    },
  );

  test('is written over when its name was confirmed', async () => {
    const world = await oneNode([EMPTY, USED], '/dev/disk/by-id/ata-OLD', { confirmed: ['erase:cp-1/sdb'] });

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(installedOn(world)).toBe('sdb');
  });

  test('is told from an empty one by the kernel’s partitions where Talos cannot read its table', async () => {
    const world = await oneNode([{ ...EMPTY, holds: { kind: 'mbr' } }], '/dev/sda');

    expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:cp-1/sda') });
    expect(installedOn(world)).toBeUndefined();
  });

  test('is not taken for empty before Talos has looked at it', async () => {
    const world = await oneNode([{ ...USED, name: 'sda', probeMs: 60_000 }], '/dev/sda');

    expect(await world.apply()).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:cp-1/sda') });
    expect(installedOn(world)).toBeUndefined();
  });
});

const NO_MATCH = `---
apiVersion: v1alpha1
kind: UnattendedInstallConfig
installer: {image: "ghcr.io/siderolabs/installer:v1.14.1"}
provisioning: {diskSelector: {match: 'disk.serial == "S6Z1"'}}
`;

function sentTo(world: OperatorWorld): number {
  // Each time a dry run goes first.
  return (world.simulation.faults.calls.get('cp-1 ApplyConfiguration') ?? 0) / 2;
}

function waits(world: OperatorWorld): string {
  return world.events.flatMap((event) => (event.kind === 'step-waiting' ? [event.what] : [])).join('\n');
}

describe('an install that fails', () => {
  const REASON = 'failed to pull image "ghcr.io/siderolabs/installer:v1.13.9": not found';

  test('is told with the reason that Talos gives before it reboots', async () => {
    const world = await oneNode([EMPTY], '/dev/sda');
    world.simulation.fault('cp-1', { kind: 'install-fails', message: REASON });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 3, message: `cp-1 could not be installed: ${REASON}` });
    expect(sentTo(world)).toBe(1);
  });

  test('on Talos 1.12, which says nothing, ends after the config was sent twice', async () => {
    const world = await oneNode([EMPTY], '/dev/sda', { talos: 'v1.12.11' });
    world.simulation.fault('cp-1', { kind: 'install-fails', message: REASON });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('accepted its config 2 times') });
    expect(sentTo(world)).toBe(2);
  });

  test('on Talos 1.14 for want of a disk ends after two minutes, in its words', async () => {
    const edit = (config: string): string =>
      config.replace(/^---\napiVersion: v1alpha1\nkind: UnattendedInstallConfig\n(?:(?!---).*\n)*/m, '') + NO_MATCH;
    const world = await oneNode([EMPTY], '/dev/sda', { talos: 'v1.14.1', edit });
    const { faults, fault } = world.simulation;
    faults.add({ machine: 'cp-1', method: 'ApplyConfiguration', nth: 2, fault: { kind: 'slow', ms: 100 } });
    faults.onHit(() => fault('cp-1', { kind: 'disk-missing', disk: 'sda' }));

    const startedAt = world.clock.now();

    const result = await world.apply();

    expect(result).toMatchObject({ message: expect.stringContaining('no disk matched the selector') });
    expect(world.clock.now() - startedAt).toBeLessThan(5 * 60_000);
  });
});

describe('Talos 1.12 answers nobody from its config to its first boot from disk', () => {
  const SLOW = { installerPull: 15 * 60_000, firmware: 8 * 60_000 };

  test('a slow install and a slow reboot are waited for, each by its name', async () => {
    const world = await oneNode([EMPTY], '/dev/sda', {
      talos: 'v1.12.11',
      latencies: SLOW,
      machine: (made) => ({ ...made, disks: [EMPTY], canKexec: false }),
    });
    await world.clock.advance(10 * 60_000);

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(sentTo(world)).toBe(1);
    expect(waits(world)).toContain('cp-1 to be installed and to boot from its disk');
    expect(waits(world)).toContain('cp-1 to start again');
  });

  test('a machine that starts from its stick again halts, and that is said', async () => {
    const world = await oneNode([EMPTY], '/dev/sda', {
      talos: 'v1.12.11',
      machine: (made) => ({
        ...made,
        disks: [EMPTY],
        canKexec: false,
        bootOrder: ['media', 'disk'],
        media: { talos: 'v1.12.11', kernelArgs: ['talos.halt_if_installed=1'] },
      }),
    });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 5, hint: expect.stringContaining('remove the boot media') });
    expect(sentTo(world)).toBe(1);
  });
});

test('all volumes are made during the install, before the first reboot', async () => {
  const volume = `---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: data
provisioning: {diskSelector: {match: "system_disk"}, minSize: 1GiB, maxSize: 1GiB}
---
apiVersion: v1alpha1
kind: VolumeConfig
name: EPHEMERAL
provisioning: {maxSize: 20GiB}
`;
  const world = await oneNode([EMPTY], '/dev/sda', { edit: (config) => config + volume });
  const labels: string[] = [];
  const { simulation } = world;
  simulation.onChange(() => {
    const { machine } = simulation.view('cp-1');
    if (labels.length === 0 && machine.installation !== undefined)
      labels.push(...(machine.contents['sda']?.partitions ?? []).map(({ label }) => label));
  });

  await world.apply();

  expect(labels).toEqual(expect.arrayContaining(['STATE', 'EPHEMERAL', 'u-data']));
});
