import { Code, ConnectError } from '@connectrpc/connect';
import { stringify } from 'yaml';
import { expect, test } from 'vitest';
import { withEachFieldBlank } from '../../../test/support/blanked.ts';
import { sessionOver } from '../../../test/support/router-session.ts';
import { State } from '../../gen/proto/cosi/state_pb.ts';
import { MachineService } from '../../gen/proto/machine/machine_pb.ts';
import type { TalosNodeSession } from '../../talos-api/port.ts';
import { whyNotAsDeclared } from '../../lifecycle/volumes/volume-needs.ts';
import { readVolumes } from './volumes.ts';

const GIB = 2 ** 30;
const MIB = 2 ** 20;

type Spec = Readonly<Record<string, unknown>>;

/** A fake session. `resources` is keyed by the first segment of the resource type, then by id. */
function session(
  resources: Readonly<Record<string, Readonly<Record<string, Spec>>>>,
  files: Readonly<Record<string, string>> = {},
): TalosNodeSession {
  return sessionOver((router) =>
    router
      .service(MachineService, {
        read: async function* ({ path }) {
          if (files[path] === undefined) throw new ConnectError('not authorized', Code.PermissionDenied);
          yield { bytes: Buffer.from(files[path]) };
        },
      })
      .service(State, {
        list: async function* ({ namespace, type }) {
          for (const [id, spec] of Object.entries(resources[type.split('.')[0] ?? ''] ?? {})) {
            const metadata = { namespace, type, id, version: '1', phase: 'running' };
            yield { resource: { metadata, spec: { yamlSpec: stringify(spec) } } };
          }
        },
      }),
  );
}

const PARTITIONS = {
  sda1: { dev_path: '/dev/sda1', parent_dev_path: '/dev/sda', offset: MIB, size: GIB, partition_label: 'EPHEMERAL' },
  sda2: {
    dev_path: '/dev/sda2',
    parent_dev_path: '/dev/sda',
    offset: MIB + 3 * GIB,
    size: GIB,
    partition_label: 'u-old',
    name: 'xfs',
  },
};

test("volumes have a phase, location, size, mount point and trailing free space; Talos' directories are omitted", async () => {
  const volumes = await readVolumes(
    session({
      VolumeStatuses: {
        EPHEMERAL: {
          phase: 'ready',
          type: 'partition',
          location: '/dev/sda1',
          parentLocation: '/dev/sda',
          size: GIB,
          filesystem: 'xfs',
          encryptionProvider: 'luks2',
        },
        '/var/lib': { phase: 'ready', type: 'directory' },
        'u-lost': { phase: 'failed', type: 'partition', errorMessage: 'no disks matched selector for volume' },
      },
      DiscoveredVolumes: PARTITIONS,
      MountStatuses: { EPHEMERAL: { spec: { volumeID: 'EPHEMERAL' }, target: '/var' } },
      Disks: { sda: { dev_path: '/dev/sda', size: 10 * GIB } },
    }),
    {},
  );

  expect(volumes).toEqual([
    {
      id: 'EPHEMERAL',
      phase: 'ready',
      type: 'partition',
      isEncrypted: true,
      location: '/dev/sda1',
      disk: '/dev/sda',
      sizeBytes: GIB,
      filesystem: 'xfs',
      mountedAt: '/var',
      freeBehindBytes: 2 * GIB,
      roomBytes: 6 * GIB - 2 * MIB,
    },
    {
      id: 'u-lost',
      phase: 'failed',
      type: 'partition',
      isEncrypted: false,
      error: 'no disks matched selector for volume',
    },
    {
      id: 'u-old',
      phase: 'undeclared',
      type: 'partition',
      isEncrypted: false,
      location: '/dev/sda2',
      disk: '/dev/sda',
      sizeBytes: GIB,
      filesystem: 'xfs',
      freeBehindBytes: 6 * GIB - 2 * MIB,
      roomBytes: 9 * GIB - 2 * MIB,
    },
  ]);
});

test.each([
  [{ '/sys/class/block/sda1/start': '2048\n' }, 2 * GIB],
  [{}, undefined],
])('the offset 0 is corrected from sysfs, if that can be read: %j', async (files, free) => {
  const resources = {
    VolumeStatuses: { EPHEMERAL: { phase: 'ready', location: '/dev/sda1', parentLocation: '/dev/sda', size: GIB } },
    DiscoveredVolumes: { ...PARTITIONS, sda1: { ...PARTITIONS.sda1, offset: 0 } },
    Disks: { sda: { dev_path: '/dev/sda', size: 10 * GIB } },
  };

  expect((await readVolumes(session(resources, files), {}))[0]?.freeBehindBytes).toBe(free);
});

test('trailing free space is omitted if the node reports no partition offsets', async () => {
  const { sda1 } = PARTITIONS;
  const { offset: _, ...old } = sda1;
  const [volume] = await readVolumes(
    session({
      VolumeStatuses: { EPHEMERAL: { phase: 'ready', location: '/dev/sda1', parentLocation: '/dev/sda', size: GIB } },
      DiscoveredVolumes: { sda1: old },
      Disks: { sda: { dev_path: '/dev/sda', size: 10 * GIB } },
    }),
    {},
  );

  expect(volume).toMatchObject({ id: 'EPHEMERAL', freeBehindBytes: undefined });
});

test('a failed volume is located by its partition label', async () => {
  const partition = { ...PARTITIONS.sda2, partition_uuid: 'b7a1' };
  const [volume] = await readVolumes(
    session({
      VolumeStatuses: { 'u-old': { phase: 'failed', type: 'partition', errorMessage: 'filesystem type mismatch' } },
      DiscoveredVolumes: { sda2: partition },
    }),
    {},
  );

  expect(volume).toMatchObject({ phase: 'failed', location: '/dev/sda2', disk: '/dev/sda', partition: 'b7a1' });
});

test.each([
  ['open', { phase: 'ready', encryptionProvider: 'luks2', filesystem: 'xfs' }],
  ['locked', { phase: 'failed', errorMessage: 'error opening encrypted volume: context deadline exceeded' }],
  ['not opened yet', { phase: 'provisioned' }],
])('a volume that is %s still matches its declaration when any resource field is blank', async (_, state) => {
  const resources = {
    VolumeStatuses: {
      'u-old': { ...state, type: 'partition', location: '/dev/sda2', parentLocation: '/dev/sda', size: GIB },
    },
    DiscoveredVolumes: { sda2: { ...PARTITIONS.sda2, name: 'luks' } },
    Disks: { sda: { dev_path: '/dev/sda', size: 10 * GIB } },
  };
  const wanted = {
    id: 'u-old',
    isEncrypted: true,
    filesystem: 'xfs',
    grow: true,
    minSizeBytes: BigInt(2 * GIB),
  };
  const differences: string[] = [];
  let compared = 0;

  for (const { path, value } of withEachFieldBlank(resources)) {
    // Resources that cannot be read leave the fact unread.
    for (const volume of await readVolumes(session(value), {}).catch(() => [])) {
      differences.push(...(whyNotAsDeclared(volume, wanted)?.reasons ?? []).map((reason) => `${path}: ${reason}`));
      compared += 1;
    }
  }

  expect(differences).toEqual([]);
  expect(compared).toBeGreaterThan(25);
});
