/** Volumes of simulated machines, from declared to planned, run and observed. */
import { describe, expect, test } from 'vitest';
import type { DiskDefinition } from '../../../../src/sim/definition.ts';
import { findPartition } from '../../../../src/sim/machine/volumes.ts';
import { volumeViews } from '../../../../src/sim/machine/volume-views.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../../support/example-world.ts';
import type { Shape } from '../../../support/cluster-shape.ts';
import type { RunResult } from '../../../../src/lifecycle/core/runner/operation.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';

const GIB = 2 ** 30;

const DISKS: readonly DiskDefinition[] = [
  { name: 'sda', sizeBytes: 64 * GIB, transport: 'ata' },
  { name: 'nvme0n1', sizeBytes: 100 * GIB, transport: 'nvme', serial: 'N1' },
];

const NVME = `diskSelector: {match: "disk.transport == 'nvme'"}`;

function volume(name: string, provisioning: string, more = ''): string {
  return `---\napiVersion: v1alpha1\nkind: UserVolumeConfig\nname: ${name}\nprovisioning: {${NVME}, ${provisioning}}\n${more}`;
}

const LUKS = 'encryption:\n  provider: luks2\n  keys:\n    - nodeID: {}\n      slot: 0\n';

function ephemeral(provisioning: string): string {
  return `---\napiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nprovisioning: {${provisioning}}\n`;
}

function size(gib: number): string {
  return `minSize: ${gib}GiB, maxSize: ${gib}GiB`;
}

/** Configs for Talos 1.14 come with this document. */
const OWN_EPHEMERAL = /^---\napiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\n(?:(?!---).*\n)*/m;

function simulated(documents: string, options: Partial<Shape> & WorldOptions = {}): Promise<OperatorWorld> {
  return operatorWorld(
    { controlPlanes: 1, ...options },
    {
      machine: (made) => ({ ...made, disks: DISKS }),
      edit: (config) => config.replace(OWN_EPHEMERAL, '') + documents,
      ...options,
    },
  );
}

/** The same machines under another spec. */
function changed(
  before: OperatorWorld,
  documents: string,
  options: Partial<Shape> & WorldOptions = {},
): Promise<OperatorWorld> {
  const workers = before.cluster.nodes.filter(({ role }) => role === 'worker').length;
  const controlPlanes = before.cluster.nodes.length - workers;
  return simulated(documents, { controlPlanes, workers, inside: before, ...options });
}

function volumesOn(world: OperatorWorld, machine = 'cp-1'): readonly string[] {
  return volumeViews(world.simulation.view(machine).machine)
    .filter(({ id }) => /^(u-|EPHEMERAL)/.test(id))
    .map(({ id, phase, size: bytes }) => `${id} ${phase} ${((bytes ?? 0) / GIB).toFixed(1)}`);
}

function boots(world: OperatorWorld, machine = 'cp-1'): number {
  return world.simulation.view(machine).machine.boots;
}

function evidence(world: OperatorWorld, step: string): readonly string[] {
  return world.events.flatMap((event) =>
    (event.kind === 'step-done' || event.kind === 'step-skipped') && event.step === step ? [event.evidence] : [],
  );
}

describe('volumes at bring-up', () => {
  test.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'])(
    'Talos %s: a declared volume is waited for until it is ready and mounted, with its size',
    async (talos) => {
      const world = await simulated(volume('data', size(10)) + ephemeral('maxSize: 20GiB'), { talos });

      const first = await world.apply();
      const second = await world.apply();

      expect(first, first.message).toMatchObject({ exit: 0 });
      expect(evidence(world, 'volume-ready/cp-1/u-data')).toEqual([
        'u-data is ready on /dev/nvme0n1p1, 10.7 GB, mounted at /var/mnt/data',
      ]);
      expect(evidence(world, 'volume-ready/cp-1/EPHEMERAL')[0]).toContain('21.5 GB');
      expect(second).toMatchObject({ exit: 0, outcomes: [], plan: { steps: [] } });
    },
  );

  test("a volume whose selector takes no disk fails its step in Talos' words, not the node's", async () => {
    // The plan refuses a volume without a disk, so the disk is lost during the install.
    const world = await simulated(volume('data', size(10)));
    const loseDisk = (): void => {
      if (world.simulation.view('cp-1').machine.run?.config !== undefined)
        world.simulation.fault('cp-1', { kind: 'disk-missing', disk: 'nvme0n1' });
      else world.clock.setTimer(1000, loseDisk);
    };

    const applying = world.apply();
    loseDisk();
    const result = await applying;

    expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('no disks matched selector for volume') });
    expect(result.outcomes.filter(({ kind }) => kind === 'failed').map(({ step }) => step.id)).toEqual([
      'volume-ready/cp-1/u-data',
    ]);
    expect(result.outcomes.find(({ step }) => step.id === 'node-ready/cp-1')?.kind).toBe('done');
  });

  test('a disk that another system uses is not touched, and the plan says what it holds', async () => {
    const disks = DISKS.map((disk) => (disk.name === 'nvme0n1' ? { ...disk, holds: { kind: 'ceph' as const } } : disk));
    const world = await simulated(volume('data', size(10)), { machine: (made) => ({ ...made, disks }) });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('which holds Ceph OSD') });
    expect(world.simulation.view('cp-1').machine.contents['nvme0n1']?.format).toBe('bluestore');
  });
});

describe('volumes of a running node', () => {
  test('a volume that is added is made live, without a reboot and without touching anything else', async () => {
    const before = await simulated('');
    await before.apply();
    const booted = boots(before);
    const world = await changed(before, volume('data', size(10)));

    const { plan } = await world.plan();
    const result = await world.apply();

    expect(plan.steps.map(({ id, impact }) => `${id} ${impact}`)).toEqual([
      'apply-volumes/cp-1 live',
      'volume-ready/cp-1/u-data none',
    ]);
    expect(plan.differences).toEqual([]);
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(volumesOn(world)).toContain('u-data ready 10.0');
    expect(boots(world)).toBe(booted);
    expect((await world.apply()).outcomes).toEqual([]);
  });

  test('other differences in the config are not applied, but shown', async () => {
    const before = await simulated('');
    await before.apply();
    const world = await simulated('', {
      inside: before,
      edit: (config) => config.replace('dnsDomain: cluster.local', 'dnsDomain: other.local') + volume('data', size(10)),
    });

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 2,
      plan: { steps: [], differences: [{ differences: [{ path: 'cluster.network.dnsDomain' }] }] },
    });
    expect(volumesOn(world)).toContain('u-data ready 10.0');
    expect(world.simulation.view('cp-1').run?.config?.facts.dnsDomain).toBe('cluster.local');
  });

  test('a smaller volume is refused with what would be lost, until its very name is confirmed', async () => {
    const before = await simulated(volume('data', size(40)) + volume('other', size(5)));
    await before.apply();
    const other = findPartition(before.simulation.view('cp-1').machine, 'u-other')?.partition;
    const smaller = volume('data', size(20)) + volume('other', size(5));

    const refused = await (await changed(before, smaller)).apply();
    const byNode = await (await changed(before, smaller, { confirmed: ['erase:cp-1'] })).apply();

    expect(refused).toMatchObject({
      exit: 4,
      message: 'cp-1 would lose u-data on /dev/nvme0n1 with 42.9 GB',
      hint: expect.stringContaining('--confirm erase:cp-1/u-data'),
    });
    expect(byNode).toMatchObject({ exit: 4 });
    expect(volumesOn(before)).toContain('u-data ready 40.0');

    const booted = boots(before);
    const world = await changed(before, smaller, { confirmed: ['erase:cp-1/u-data'] });
    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(volumesOn(world)).toEqual(expect.arrayContaining(['u-data ready 20.0', 'u-other ready 5.0']));
    expect(findPartition(world.simulation.view('cp-1').machine, 'u-other')?.partition).toEqual(other);
    expect(boots(world)).toBe(booted);
    expect((await (await changed(before, smaller)).apply()).outcomes).toEqual([]);
  });

  test('encryption and a smaller size make a volume again, one after the other, each under its own name', async () => {
    const before = await simulated(volume('a', size(5)) + volume('b', size(6)));
    await before.apply();
    const wanted = volume('a', size(5), LUKS) + volume('b', size(4));

    const { plan } = await (await changed(before, wanted)).plan();
    const half = await (await changed(before, wanted, { confirmed: ['erase:cp-1/u-a'] })).apply();

    expect(plan.steps.map(({ id, waitsFor }) => [id, waitsFor])).toEqual([
      ['remake-volume/cp-1/u-a', []],
      ['remake-volume/cp-1/u-b', ['remake-volume/cp-1/u-a']],
    ]);
    expect(half).toMatchObject({ exit: 4, hint: expect.stringContaining('cp-1/u-b') });
  });

  describe('on a full disk', () => {
    const FULL = volume('a', size(30)) + volume('b', size(69));
    const MOVED = volume('a', size(55)) + volume('b', size(40));
    const confirmed = ['erase:cp-1/u-a', 'erase:cp-1/u-b'];
    const full = async (): Promise<OperatorWorld> => {
      const world = await simulated(FULL);
      await world.apply();
      return world;
    };
    const userVolumes = (world: OperatorWorld) =>
      volumesOn(world)
        .filter((text) => text.startsWith('u-'))
        .toSorted();
    const UNCHANGED = ['u-a ready 30.0', 'u-b ready 69.0'];

    test.each([
      ['fixed sizes', MOVED, ['u-a', 'u-b'], ['u-a ready 55.0', 'u-b ready 40.0']],
      [
        'a volume that takes the rest',
        volume('a', 'minSize: 50GiB, maxSize: 500GiB') + volume('b', size(40)),
        ['u-b', 'u-a'],
        ['u-a ready 60.0', 'u-b ready 40.0'],
      ],
    ])('space moves between two volumes with %s', async (_, wanted, order, expected) => {
      const world = await changed(await full(), wanted, { confirmed });
      const booted = boots(world);

      const { plan } = await world.plan();
      const result = await world.apply();

      expect(plan.steps.map(({ id }) => id)).toEqual([
        'drop-volumes/cp-1/u-a+u-b',
        ...order.map((id) => `create-volume/cp-1/${id}`),
      ]);
      expect(result, result.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
      expect([userVolumes(world), boots(world)]).toEqual([expected, booted]);
    });

    test.each([
      ['the new layout does not fit', volume('a', size(65)) + volume('b', size(40)), confirmed],
      ['one consent is missing', MOVED, confirmed.slice(1)],
    ])('nothing is erased if %s', async (_, wanted, given) => {
      const world = await changed(await full(), wanted, { confirmed: given });

      expect(await world.apply()).toMatchObject({ exit: 4, outcomes: [] });
      expect(userVolumes(world)).toEqual(UNCHANGED);
    });

    test('the volumes are mounted again if Talos does not release them', async () => {
      const world = await changed(await full(), MOVED, { confirmed });
      const message = 'block device "nvme0n1p1" is mounted or in use';
      world.simulation.faults.add({
        method: 'BlockDeviceWipe',
        fault: { kind: 'refused', code: 'FailedPrecondition', message },
      });

      expect(await world.apply()).toMatchObject({ exit: 4 });
      await world.clock.advance(60_000);

      expect(userVolumes(world)).toEqual(UNCHANGED);
    });

    test('a run that is stopped after the drop is finished without a consent', async () => {
      const stop = new AbortController();
      const stopped = await changed(await full(), MOVED, {
        confirmed,
        onEvent: ({ kind, step }) => kind === 'step-done' && step?.startsWith('drop-volumes') && stop.abort(),
      });
      await stopped.using((opened) => opened.run(operations.apply(), { approve: async () => true }, stop.signal));
      expect(userVolumes(stopped)).toEqual([]);

      const world = await changed(stopped, MOVED);

      expect(await world.apply()).toMatchObject({ exit: 0 });
      expect(userVolumes(world)).toEqual(['u-a ready 55.0', 'u-b ready 40.0']);
    });
  });

  test('a larger maximum is a document, and the volume grows at the next boot', async () => {
    const before = await simulated(volume('data', 'minSize: 10GiB, maxSize: 20GiB, grow: true'));
    await before.apply();
    const world = await changed(before, volume('data', 'minSize: 10GiB, maxSize: 60GiB, grow: true'));

    const result = await world.apply();
    const { plan } = await world.plan();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(plan.findings.map(({ message }) => message)).toEqual([
      'cp-1: u-data grows at the next boot, from 21.5 GB to 64.4 GB',
    ]);

    world.simulation.fault('cp-1', { kind: 'restart' });
    await world.clock.advance(120_000);
    expect(volumesOn(world)).toContain('u-data ready 60.0');
  });

  test('a volume that is no longer declared is let go, its data stays, and that is said', async () => {
    const before = await simulated(volume('data', size(10)));
    await before.apply();
    const world = await changed(before, '');

    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(findPartition(world.simulation.view('cp-1').machine, 'u-data')?.partition.size).toBe(10 * GIB);
    expect(result.plan?.findings).toMatchObject([
      { rule: 'volume-left', hint: expect.stringContaining('ichor wipe cp-1 u-data') },
    ]);
  });
});

describe('EPHEMERAL made again', () => {
  test(
    'one control plane after another leaves etcd, is reset and comes back as a voter; a majority stays',
    { timeout: 600_000 },
    async () => {
      const before = await simulated('', { controlPlanes: 3 });
      await before.apply();
      const names = ['erase:cp-1/EPHEMERAL', 'erase:cp-2/EPHEMERAL', 'erase:cp-3/EPHEMERAL'];
      const world = await changed(before, ephemeral('maxSize: 20GiB'), { confirmed: names });
      let fewest = 3;
      world.simulation.onChange(() => {
        const [cluster] = Object.values(world.simulation.world().clusters);
        const voters = cluster?.etcd.members.filter(({ isLearner, isUp }) => !isLearner && isUp) ?? [];
        fewest = Math.min(fewest, voters.length);
      });

      const result = await world.apply();

      expect(result, result.message).toMatchObject({ exit: 0 });
      expect(['cp-1', 'cp-2', 'cp-3'].map((machine) => volumesOn(world, machine))).toEqual([
        ['EPHEMERAL ready 20.0'],
        ['EPHEMERAL ready 20.0'],
        ['EPHEMERAL ready 20.0'],
      ]);
      expect(fewest).toBe(2);
      expect(world.births()).toBe(1);
      expect((await (await changed(before, ephemeral('maxSize: 20GiB'))).apply()).outcomes).toEqual([]);
    },
  );

  test('Talos 1.11 keeps the size of what it resets: the way is shown with its commands, and refused in words', async () => {
    const before = await simulated('', { controlPlanes: 3, talos: 'v1.11.6' });
    await before.apply();
    const world = await changed(before, ephemeral('maxSize: 20GiB'), { talos: 'v1.11.6' });

    const { plan } = await world.plan();
    const result = await world.apply();

    expect(plan.steps).toEqual([]);
    expect(plan.findings).toContainEqual(
      expect.objectContaining({
        stops: ['relayout-node/cp-1/EPHEMERAL'],
        hint: expect.stringContaining('wipe disk sda4 --drop-partition'),
      }),
    );
    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringContaining('Talos v1.11.6 keeps the size'),
      hint: expect.stringContaining('By hand'),
    });
    expect(volumesOn(world)).toEqual(['EPHEMERAL ready 61.8']);
  });

  test('the only control plane is never reset for it', async () => {
    const before = await simulated('');
    await before.apply();
    const world = await changed(before, ephemeral('maxSize: 20GiB'), {
      confirmed: ['erase:cp-1/EPHEMERAL', 'erase:cp-1'],
    });

    const result = await world.apply();

    expect(result).toMatchObject({ exit: 4, message: expect.stringContaining('only control plane') });
    expect(world.simulation.faults.calls.get('cp-1 Reset')).toBeUndefined();
  });
});

describe('a volume that is wiped', () => {
  function wipe(world: OperatorWorld, node: string, name: string): Promise<RunResult> {
    const request = { node, volume: name };
    return world.using((opened) => opened.run(operations.wipe(request), {}, new AbortController().signal));
  }

  test.each(['v1.11.6', 'v1.12.11', 'v1.13.9', 'v1.14.1'])(
    'Talos %s: it is new and empty without a reboot, and no other document of the file comes along',
    async (talos) => {
      const before = await simulated(volume('data', size(10)) + volume('other', size(5)), { talos });
      await before.apply();
      before.simulation.fault('cp-1', { kind: 'file', path: '/var/mnt/data/left' });
      const old = findPartition(before.simulation.view('cp-1').machine, 'u-data')?.partition.uuid;
      const booted = boots(before);
      const file = volume('data', size(10)) + volume('other', size(6));
      const world = await changed(before, file, { talos, confirmed: ['erase:cp-1/u-data'] });

      const first = await wipe(world, 'cp-1', 'data');
      const second = await wipe(world, 'cp-1', 'data');

      expect(first, first.message).toMatchObject({ exit: 0, message: expect.stringContaining('recreated empty') });
      expect(second).toMatchObject({ exit: 0, outcomes: [], message: expect.stringContaining('nothing to wipe') });
      expect(findPartition(world.simulation.view('cp-1').machine, 'u-data')?.partition.uuid).not.toBe(old);
      expect(volumesOn(world)).toEqual(expect.arrayContaining(['u-data ready 10.0', 'u-other ready 5.0']));
      expect(boots(world)).toBe(booted);
    },
  );

  test('EPHEMERAL of a control plane is wiped by a graceful reset: it leaves etcd and is a voter again', async () => {
    const before = await simulated('', { controlPlanes: 3, confirmed: ['erase:cp-2/EPHEMERAL'] });
    await before.apply();
    const old = findPartition(before.simulation.view('cp-2').machine, 'EPHEMERAL')?.partition.uuid;

    const refused = await wipe(before, 'cp-1', 'EPHEMERAL');
    const done = await wipe(before, 'cp-2', 'EPHEMERAL');

    expect(refused).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm erase:cp-1/EPHEMERAL') });
    expect(done, done.message).toMatchObject({ exit: 0 });
    expect(findPartition(before.simulation.view('cp-2').machine, 'EPHEMERAL')?.partition.uuid).not.toBe(old);
    expect((await before.plan()).plan.steps).toEqual([]);
    expect(before.births()).toBe(1);
  }, 600_000);
});

describe('volumes and a run that is killed', () => {
  test.each([
    ['ApplyConfiguration', 1],
    ['BlockDeviceWipe', 1],
    ['ApplyConfiguration', 3],
  ])('while the reply of %s (%i) is held: started again it ends the same', async (method, nth) => {
    const before = await simulated(volume('data', size(40)));
    await before.apply();
    const smaller = volume('data', size(20));
    const world = await changed(before, smaller, { confirmed: ['erase:cp-1/u-data'] });
    before.simulation.faults.add({ machine: 'cp-1', method, nth, fault: { kind: 'reply-held' } });
    const stop = new AbortController();
    before.simulation.faults.onHit(() => stop.abort());

    const killed = await world.apply(stop.signal);
    before.simulation.faults.clear();
    const again = await world.apply();

    expect(killed.exit).toBe(130);
    expect(again, again.message).toMatchObject({ exit: 0 });
    expect(volumesOn(world)).toContain('u-data ready 20.0');
  });

  test.each(['broken', 'reply-lost'] as const)('a wipe whose call is %s ends like any other', async (kind) => {
    const before = await simulated(volume('data', size(40)));
    await before.apply();
    before.simulation.faults.add({ machine: 'cp-1', method: 'BlockDeviceWipe', nth: 1, fault: { kind } });

    const world = await changed(before, volume('data', size(20)), { confirmed: ['erase:cp-1/u-data'] });
    const result = await world.apply();

    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(volumesOn(world)).toContain('u-data ready 20.0');
  });
});

describe('disks that were used before', () => {
  function holding(name: string, kind: 'ceph' | 'zfs' | 'windows' | 'lvm'): readonly DiskDefinition[] {
    return DISKS.map((disk) => (disk.name === name ? { ...disk, holds: { kind } } : disk));
  }

  test.each([
    ['ceph', 'Ceph OSD on /dev/sda'],
    ['zfs', 'ZFS pool on /dev/sda1'],
    ['lvm', 'LVM on /dev/sda'],
    ['windows', 'Windows and all its files on /dev/sda'],
  ] as const)('an install over %s takes the name of the disk, that of the node is not enough', async (kind, what) => {
    const options: WorldOptions = { machine: (made) => ({ ...made, disks: holding('sda', kind) }) };
    const refused = await simulated('', options);
    const byNode = await simulated('', { ...options, confirmed: ['erase:cp-1'] });

    for (const world of [refused, byNode])
      expect(await world.apply()).toMatchObject({
        exit: 4,
        message: expect.stringContaining(what),
        hint: expect.stringContaining('--confirm erase:cp-1/sda'),
      });

    expect(refused.simulation.faults.calls.get('cp-1 ApplyConfiguration')).toBeUndefined();

    const { plan } = await (await simulated('', { ...options, confirmed: ['erase:cp-1/sda'], inside: refused })).plan();
    expect(plan.steps.find(({ kind: of }) => of === 'apply-config')?.impact).toBe('destroys');
  });

  test('a machine whose disk holds Talos already is not installed on again, and the way out is said', async () => {
    const disks = DISKS.map((disk) =>
      disk.name === 'nvme0n1' ? { ...disk, holds: { kind: 'talos' as const, talos: 'v1.12.4' } } : disk,
    );
    const world = await simulated('', { machine: (made) => ({ ...made, disks }) });

    const result = await world.apply();

    expect(result).toMatchObject({
      exit: 4,
      message: expect.stringMatching(
        /Talos v1\.12\.4 is already installed on \/dev\/nvme0n1, and `install\.disk` matches \/dev\/sda/,
      ),
      hint: expect.stringContaining('"Reset system disk"'),
    });

    world.simulation.fault('cp-1', { kind: 'boot-entry', entry: 'reset' });
    await world.clock.advance(120_000);
    const after = await world.apply();

    expect(after, after.message).toMatchObject({ exit: 0 });
    expect(world.simulation.view('cp-1').machine.installation?.disk).toBe('sda');
  });

  test('a machine that boots the Talos of another cluster is told from ours, and left alone', async () => {
    const other = await simulated('');
    await other.apply();
    const config = other.simulation.view('cp-1').machine.installation?.config ?? '';
    const disks = DISKS.map((disk) =>
      disk.name === 'sda' ? { ...disk, holds: { kind: 'talos' as const, config } } : disk,
    );
    const own = await operatorWorld({ controlPlanes: 1 }, { machine: (made) => ({ ...made, disks }) });
    await own.clock.advance(60_000);

    const result = await own.apply();

    expect(result).toMatchObject({ exit: 4, hint: expect.stringContaining('ichor explain foreign-node') });
    expect(own.simulation.faults.calls.get('cp-1 ApplyConfiguration')).toBeUndefined();
  });
});
