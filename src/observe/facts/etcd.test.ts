import { Code, ConnectError } from '@connectrpc/connect';
import { describe, expect, test } from 'vitest';
import { sessionOver } from '../../../test/support/router-session.ts';
import { MachineService } from '../../gen/proto/machine/machine_pb.ts';
import { State } from '../../gen/proto/cosi/state_pb.ts';
import type { ServiceInfo, TalosNodeSession } from '../../talos-api/port.ts';
import { readEtcd, readEtcdInMaintenance } from './etcd.ts';

const signal = new AbortController().signal;

function etcdService(state: string, before: readonly string[] = []): readonly ServiceInfo[] {
  return [
    {
      id: 'etcd',
      state,
      health: state === 'Running' ? 'healthy' : 'unknown',
      message: '',
      events: [...before, state].map((past) => ({ state: past, message: '', atMs: 0 })),
    },
  ];
}

/** A fake node that answers a file read. For a directory, the answer is the error `path must be a regular file`. */
function machineWith(data: 'directory' | 'nothing' | 'refused'): TalosNodeSession {
  return sessionOver((router) =>
    router.service(MachineService, {
      read: async function* () {
        yield* [];
        if (data === 'directory') throw new ConnectError('path must be a regular file', Code.Unknown);
        if (data === 'refused') throw new ConnectError('not authorized', Code.PermissionDenied);
        throw new ConnectError('stat /var/lib/etcd/member: no such file or directory', Code.NotFound);
      },
    }),
  );
}

interface Answering {
  readonly isLearner?: boolean;
  readonly leader?: bigint;
  readonly errors?: readonly string[];
}

function memberWith({ isLearner = false, leader = 1n, errors = [] }: Answering): TalosNodeSession {
  return sessionOver((router) =>
    router.service(MachineService, {
      etcdStatus: () => ({
        messages: [{ memberStatus: { memberId: 0xabcn, leader, isLearner, errors: [...errors] } }],
      }),
      etcdMemberList: () => ({
        messages: [
          {
            members: [
              { id: 1n, hostname: 'cp-1' },
              { id: 0xabcn, hostname: 'cp-2', isLearner, peerUrls: ['https://10.0.4.102:2380'] },
            ],
          },
        ],
      }),
    }),
  );
}

describe('readEtcd', () => {
  test('the state is `none` if the volumes are mounted and the data directory is missing', async () => {
    expect(await readEtcd(machineWith('nothing'), etcdService('Preparing'), { signal })).toMatchObject({
      kind: 'read',
      value: { kind: 'none' },
    });
    expect(
      await readEtcd(machineWith('nothing'), etcdService('Finished', ['Preparing', 'Running']), { signal }),
    ).toMatchObject({ kind: 'read', value: { kind: 'none' } });
  });

  test('a missing data directory proves nothing until the volumes are mounted', async () => {
    expect(await readEtcd(machineWith('nothing'), etcdService('Waiting', ['Starting']), { signal })).toMatchObject({
      kind: 'unread',
      why: expect.stringContaining('Waiting'),
    });
  });

  test.each(['Waiting', 'Preparing', 'Failed', 'Finished'])(
    'existing data counts as an etcd even if the service is %s',
    async (state) => {
      expect(await readEtcd(machineWith('directory'), etcdService(state), { signal })).toMatchObject({
        kind: 'read',
        value: { kind: 'silent', why: expect.stringContaining('data') },
      });
    },
  );

  test('the fact is unread if access is denied or the service is not listed', async () => {
    expect(await readEtcd(machineWith('refused'), etcdService('Preparing'), { signal })).toMatchObject({
      kind: 'unread',
      why: expect.stringContaining('not authorized'),
    });
    expect(await readEtcd(machineWith('nothing'), [], { signal })).toMatchObject({ kind: 'unread' });
  });

  test('a member with a leader is healthy; ids are 16 hexadecimal digits', async () => {
    const fact = await readEtcd(memberWith({}), etcdService('Running'), { signal });

    expect(fact).toMatchObject({
      kind: 'read',
      value: {
        kind: 'member',
        healthy: true,
        self: { id: '0000000000000abc', hostname: 'cp-2', learner: false, peerUrls: ['https://10.0.4.102:2380'] },
      },
    });
    expect(fact).toMatchObject({ value: { members: [{ id: '0000000000000001' }, { id: '0000000000000abc' }] } });
  });

  test('a member with an error is not healthy', async () => {
    const member = memberWith({ errors: ['etcdserver: corrupt'] });

    expect(await readEtcd(member, etcdService('Running'), { signal })).toMatchObject({
      value: { kind: 'member', healthy: false },
    });
  });

  test('a member without a leader is reported as `silent`', async () => {
    expect(await readEtcd(memberWith({ leader: 0n }), etcdService('Running'), { signal })).toMatchObject({
      value: { kind: 'silent', why: expect.stringContaining('no leader') },
    });
  });

  test('a learner is marked as a learner', async () => {
    expect(await readEtcd(memberWith({ isLearner: true }), etcdService('Running'), { signal })).toMatchObject({
      value: { kind: 'member', self: { learner: true } },
    });
  });

  test('a running etcd that does not answer is `silent`, never `none`', async () => {
    const session = sessionOver((router) =>
      router.service(MachineService, {
        etcdStatus: () => {
          throw new ConnectError('context deadline exceeded', Code.DeadlineExceeded);
        },
        etcdMemberList: () => ({ messages: [{}] }),
      }),
    );

    expect(await readEtcd(session, etcdService('Running'), { signal })).toMatchObject({
      kind: 'read',
      value: { kind: 'silent' },
    });
  });
});

describe('readEtcdInMaintenance', () => {
  function machineWithPartitions(labels: readonly string[]): TalosNodeSession {
    return sessionOver((router) =>
      router.service(State, {
        list: async function* () {
          for (const label of labels)
            yield {
              resource: {
                metadata: { namespace: 'runtime', type: 'DiscoveredVolumes.block.talos.dev', id: label, version: '1' },
                spec: { yamlSpec: `partition_label: ${label}\n` },
              },
            };
        },
      }),
    );
  }

  test('an empty disk holds no etcd', async () => {
    expect(await readEtcdInMaintenance(machineWithPartitions([]), { signal })).toMatchObject({
      kind: 'read',
      value: { kind: 'none' },
    });
    expect(await readEtcdInMaintenance(machineWithPartitions(['META', 'BOOT']), { signal })).toMatchObject({
      kind: 'read',
      value: { kind: 'none' },
    });
  });

  test('the fact is unread if there is an EPHEMERAL partition, which may hold etcd data', async () => {
    expect(await readEtcdInMaintenance(machineWithPartitions(['META', 'EPHEMERAL']), { signal })).toMatchObject({
      kind: 'unread',
      why: expect.stringContaining('EPHEMERAL'),
    });
  });
});
