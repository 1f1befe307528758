import { expect, test } from 'vitest';
import type { NodeEvidence } from '../evidence.ts';
import { SERVICES } from '../../kubernetes/kinds/services.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import { DEPLOYMENTS } from '../../kubernetes/kinds/workloads.ts';
import { deadMountsOf } from './dead-volumes.ts';
import { findBrieflyReady, findDownWorkloads, nextIdleWorkloads } from './down-workloads.ts';
import { Forecaster } from './forecasts.ts';
import { NO_HISTORY, storedHistory } from './history.ts';
import { kernelEventsIn, MAY_BE_EVENT, withDroppedEvents } from './kernel-events.ts';
import { parseMountInfo, serverOf } from './mount-table.ts';
import { nextLoadBalancers, serviceTargets, troubledLoadBalancers } from './service-addresses.ts';
import { volumeUsageOf } from './volume-usage.ts';

const MINUTE = 60_000;
const GIB = 2 ** 30;
const NOW = Date.parse('2027-01-10T12:00:00Z');
const UID = '11111111-2222-3333-4444-555555555555';
const ago = (minutes: number) => new Date(NOW - minutes * MINUTE).toISOString();

test.each([
  ['I/O error, dev sdc, sector 8 op 0x1:(WRITE) flags 0x800', 'io-error sdc'],
  ['device offline error, dev sdf, sector 8 op 0x1:(WRITE)', 'io-error sdf'],
  ['EXT4-fs error (device rbd2): __ext4_find_entry:1683: inode #2', 'io-error rbd2'],
  ['Aborting journal on device sdc-8.', 'fs-failed sdc'],
  ['Aborting journal on device dm-3-8.', 'fs-failed dm-3'],
  ['XFS (sdc): Filesystem has been shut down due to log error (0x2).', 'fs-failed sdc'],
  ['BTRFS info (device sdb state E): forced readonly', 'fs-failed sdb'],
  ['XFS (sdc): Mounting V5 Filesystem 1a2b', 'fs-mounted sdc'],
  ['EXT4-fs (sdc): unmounting filesystem 1a2b.', 'fs-mounted sdc'],
  [' connection1:0: detected conn error (1020)', 'iscsi-lost '],
  ['nfs: server nas.lan not responding, still trying', 'nfs-silent nas.lan'],
  ['nfs: server nas.lan OK', 'nfs-back nas.lan'],
  ['e1000e 0000:00:1f.6 eno1: NIC Link is Down', 'carrier-lost eno1'],
  ['r8169 0000:01:00.0 enp1s0: Link is Down', 'carrier-lost enp1s0'],
  [
    `oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),task_memcg=/kubepods/burstable/pod${UID}/0a1b,task=java`,
    `limit-kill ${UID}`,
  ],
  [
    `oom-kill:constraint=CONSTRAINT_NONE,global_oom,task_memcg=/kubepods/pod${UID}/0a1b,task=java`,
    `kernel-kill ${UID}`,
  ],
  ['oom-kill:constraint=CONSTRAINT_NONE,global_oom,task_memcg=/podruntime/kubelet,task=kubelet', 'kernel-kill '],
  [`[talos] Sending SIGKILL to cgroup {"cgroup": "/sys/fs/cgroup/kubepods/besteffort/pod${UID}"}`, `talos-kill ${UID}`],
  [
    '[talos] link state changed {"controller": "network.LinkStatusController", "link": "eno1", "up": false}',
    'link-down eno1',
  ],
  ['[talos] link state changed {"link": "eno1", "up": true}', undefined],
  ['[talos] service[cri] failed: I/O error, dev sdc, sector 8', undefined],
  ['I/O error, dev sdc, sector 8 op 0x3:(DISCARD)', undefined],
])('the kernel line %j is the event %j', (line, event) => {
  const lines = [{ at: NOW, text: `kern:     err: [${ago(0)}]: ${line}` }].filter(({ text }) =>
    MAY_BE_EVENT.test(text),
  );

  expect(kernelEventsIn(lines).map(({ kind, subject }) => `${kind} ${subject}`)).toEqual(
    event === undefined ? [] : [event],
  );
});

test('an event outlives the ring buffer, and is not counted twice while the buffer has it', () => {
  const old = { at: 1, kind: 'fs-failed', subject: 'sdc' } as const;
  const kept = { ...old, at: 5 };

  expect(withDroppedEvents([kept], [old, kept], 3)).toEqual([old, kept]);
});

test('the kills of ever new pods do not pile up', () => {
  const kills = [600, 30].map(
    (minutes) => ({ at: NOW - minutes * MINUTE, kind: 'limit-kill', subject: `${minutes}` }) as const,
  );
  const failure = { at: NOW - 600 * MINUTE, kind: 'fs-failed', subject: 'sdc' } as const;

  expect(withDroppedEvents([], [failure, ...kills], NOW)).toEqual([failure, kills[1]]);
});

test.each([
  ['rw,relatime', 'ext4 /dev/sdc rw', [undefined]],
  ['rw,relatime', 'ext4 /dev/sdc ro,stripe=4', [true]],
  ['rw,relatime', 'ext4 /dev/sdc rw,emergency_ro', [true]],
  ['rw,relatime', 'ext4 /dev/sdc rw,errors=remount-ro', [undefined]],
  ['ro,relatime', 'ext4 /dev/sdc ro', [undefined]],
  ['rw,relatime', 'tmpfs tmpfs ro', []],
])('a volume that is mounted %s on %s was forced read-only: %j', (own, fileSystem, forced) => {
  const line = `91 30 8:32 / /var/lib/kubelet/pods/${UID}/volumes/kubernetes.io~csi/pvc-1/mount ${own} shared:7 - ${fileSystem}\n`;

  expect(parseMountInfo(line).map(({ isForcedReadOnly }) => isForcedReadOnly)).toEqual(forced);
});

test.each([
  ['ro', 'ro', { isReadOnly: true }],
  ['ro', 'ro,emergency_ro', { isForcedReadOnly: true }],
  ['rw', 'ro', { isForcedReadOnly: true }],
  ['rw', 'rw', {}],
])('a volume that its driver has staged %s, on a file system that is %s, is %j', (staged, fileSystem, state) => {
  const path = `/var/lib/kubelet/pods/${UID}/volumes/kubernetes.io~csi/pvc-1/mount`;
  const lines = [
    `90 30 251:0 / /var/lib/kubelet/plugins/kubernetes.io/csi/rbd/1a2b/globalmount ${staged},relatime - ext4 /dev/rbd0 ${fileSystem}`,
    `91 30 251:0 / ${path} rw,relatime - ext4 /dev/rbd0 ${fileSystem}`,
  ];

  expect(parseMountInfo(lines.join('\n'))).toEqual([
    { source: '/dev/rbd0', path, of: { podUid: UID, volume: 'pvc-1' }, ...state },
  ]);
});

test.each([
  ['nas.lan:/data', 'nas.lan'],
  ['[fd00::1]:/data', 'fd00::1'],
  ['//nas/share', 'nas'],
  ['/dev/disk/by-path/ip-10.0.4.5:3260-iscsi', undefined],
])('the server of %s is %s', (source, server) => {
  expect(serverOf(source)).toBe(server);
});

test.each([
  ['two PVCs with equal quotas', ['nas:/a', 9], ['nas:/b', 0], ['pvc-0', 'pvc-1']],
  ['two directories of one export', ['nas:/a', 1], ['nas:/b', 1.001], ['pvc-0']],
  ['one export that is measured twice while it fills', ['nas:/a', 2], ['nas:/a', 1], ['pvc-0']],
  ['two disks', ['/dev/sdb', 1], ['/dev/sdc', 1], ['pvc-0', 'pvc-1']],
] as const)('the usage of %s has one entry for each file system', (_, first, second, volumes) => {
  const mounts = [first, second].map(([source, freeGib], index) => ({
    source,
    path: `/${index}`,
    of: { podUid: UID, volume: `pvc-${index}` },
    sizeBytes: 10 * GIB,
    availableBytes: freeGib * GIB,
  }));
  const node = { name: 'w-1', vitals: { mounts } } as unknown as NodeEvidence;

  expect(volumeUsageOf([node], {}).map(({ volume }) => volume)).toEqual(volumes);
});

test.each([
  ['fills within two hours', (minute: number) => minute * 0.8, 3],
  ['fills within twenty hours', (minute: number) => minute * 0.07, 33],
  ['fills within three days', (minute: number) => minute * 0.02, undefined],
  ['gets one large image', (minute: number) => (minute < 10 ? 0 : Math.min(minute - 9, 2) * 10), undefined],
  ['grows and is compacted again', (minute: number) => (minute === 0 ? 20 : (minute % 50) * 0.3), undefined],
])('a volume that %s gets a forecast in time, or none', (_, growthGib, expected) => {
  const forecaster = new Forecaster();
  const minutes = Array.from({ length: 120 }, (__, minute) => minute);

  const first = minutes.find((minute) => {
    const usage = {
      node: 'w-1',
      volume: 'default/db',
      sizeBytes: 100 * GIB,
      availableBytes: (80 - growthGib(minute)) * GIB,
    };
    return 'default/db' in forecaster.next({}, [usage], NOW + minute * MINUTE);
  });

  expect(first === undefined ? undefined : Math.ceil(first / 3) * 3).toBe(expected);
});

test.each([
  ['pulls images for six minutes', (minute: number) => Math.min(minute, 6) * 0.5, undefined],
  ['fills within an hour', (minute: number) => minute * 0.5, 12],
  ['fills within a quarter of an hour', (minute: number) => minute * 2, 3],
])('EPHEMERAL on a node that %s gets a forecast in time, or none', (_, growthGib, expected) => {
  const forecaster = new Forecaster();

  const first = Array.from({ length: 60 }, (__, minute) => minute).find((minute) => {
    const usage = { node: 'w-1', volume: '/var', sizeBytes: 40 * GIB, availableBytes: (30 - growthGib(minute)) * GIB };
    return 'w-1:/var' in forecaster.next({}, [usage], NOW + minute * MINUTE);
  });

  expect(first).toBe(expected);
});

function service(
  addresses: readonly string[],
  { labels = {}, type = 'LoadBalancer', policy = 'Cluster', ports = [{ port: 80, nodePort: 30_080 }] as object[] } = {},
) {
  const status = { loadBalancer: { ingress: addresses.map((ip) => ({ ip })) } };
  const metadata = { namespace: 'default', name: 'web', labels };

  return SERVICES.parse({
    apiVersion: 'v1',
    kind: 'Service',
    metadata,
    spec: { type, ports, externalTrafficPolicy: policy, selector: { app: 'web' } },
    status,
  });
}

test.each([
  ['gets its first address', [[], ['a']], undefined],
  ['gains a second address', [['a'], ['a', 'b']], undefined],
  ['loses its address', [['a'], []], 'a'],
  ['stays without it for hours', [['a'], [], [], [], [], []], 'a'],
  ['gets it back', [['a'], [], ['a']], undefined],
  ['gets another one after a gap', [['a'], [], ['b']], 'a'],
  ['has had another one for over an hour', [['a'], ['b'], ['b'], ['b'], ['b']], undefined],
  ['is deleted', [['a'], null], undefined],
  ['is created again with another address', [['a'], null, ['b']], 'a'],
])('a LoadBalancer that %s is reported only while an address is missing', (_, polls, former) => {
  const times = polls.map((__, index) => NOW + index * 25 * MINUTE);
  let known = {};

  for (const [index, addresses] of polls.entries())
    known = nextLoadBalancers(known, addresses === null ? [] : [service(addresses)], times[index] ?? 0);

  expect(troubledLoadBalancers(known, times.at(-1) ?? 0)[0]?.former.join()).toBe(former);
});

function deployment({ replicas = 1, ready = 0, ageMinutes = 600, conditions = [] as object[], revision = '1' }) {
  const labels = { app: 'web' };

  return DEPLOYMENTS.parse({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {
      namespace: 'default',
      name: 'web',
      annotations: { 'deployment.kubernetes.io/revision': revision },
      creationTimestamp: ago(ageMinutes),
    },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels } } },
    status: { readyReplicas: ready, conditions },
  });
}

const SHOWN = { 'ichor.dev/show-url': 'true' };

test.each([
  ['an unlabelled Service', service(['a']), 1, []],
  ['a labelled LoadBalancer', service(['a'], { labels: SHOWN }), 1, ['a:80']],
  ['a labelled NodePort', service([], { labels: SHOWN, type: 'NodePort' }), 1, ['node:30080']],
  ['a NodePort for local pods', service([], { labels: SHOWN, type: 'NodePort', policy: 'Local' }), 1, []],
  ['one that has only UDP', service(['a'], { labels: SHOWN, ports: [{ port: 53, protocol: 'UDP' }] }), 1, []],
  ['one that is scaled to zero', service(['a'], { labels: SHOWN }), 0, []],
])('%s is contacted only at a TCP port, and only with the label', (_, object, ready, targets) => {
  const found = serviceTargets([object], [deployment({ replicas: ready, ready })], 'node');

  expect(found.map(({ host, port }) => `${host}:${port}`)).toEqual(targets);
});

const unavailableFor = (minutes: number) => [{ type: 'Available', status: 'False', lastTransitionTime: ago(minutes) }];
const UP = { ready: 1 };

test.each([
  ['has been down for four polls', [UP, {}, {}, {}, {}], true],
  ['has been down for three polls', [UP, {}, {}, {}], false],
  ['has had a ready pod in between', [UP, {}, {}, UP, {}, {}], false],
  ['is scaled to zero', [UP, ...Array.from({ length: 5 }, () => ({ replicas: 0 }))], false],
  ['has just been scaled up again', [UP, ...Array.from({ length: 5 }, () => ({ replicas: 0 })), {}], false],
  ['never had a ready pod', Array.from({ length: 6 }, () => ({ conditions: unavailableFor(600) })), false],
  [
    'lost its only pod to an update before the first look',
    [{ revision: '2', conditions: [{ type: 'Available', status: 'True' }] }],
    true,
  ],
  ['was down before the first look', [{ conditions: unavailableFor(30) }], true],
])(
  'a Deployment that %s counts as down only after three minutes without a pod that it had',
  async (_, polls, isDown) => {
    const workloads = polls.map((state) => [deployment(state)]);
    const status = {
      phase: 'Pending',
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: ago(polls.length === 1 ? 30 : 0) }],
    };
    const metadata = { namespace: 'default', name: 'web-1', labels: { app: 'web' } };
    let known = NO_HISTORY.workloads;

    for (const [index, all] of workloads.entries())
      known = nextIdleWorkloads(known, all, NOW - (polls.length - 1 - index) * MINUTE);
    const down = await findDownWorkloads(workloads.at(-1) ?? [], known, async () => [
      PODS.parse({ apiVersion: 'v1', kind: 'Pod', metadata, status }),
    ]);

    expect(down.length > 0).toBe(isDown);
  },
);

test('a pod that keeps crashing has not been down since before the watcher last saw it ready', async () => {
  const containerStatuses = [{ restartCount: 5, state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  const status = { phase: 'Running', containerStatuses, conditions: [{ type: 'Ready', lastTransitionTime: ago(4) }] };
  const pod = PODS.parse({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web-1', labels: { app: 'web' } },
    status,
  });
  const down = [deployment({})];

  const known = nextIdleWorkloads(
    nextIdleWorkloads({ at: NOW - 5 * MINUTE, idle: {} }, down, NOW - 4 * MINUTE),
    down,
    NOW,
  );

  expect(await findDownWorkloads(down, known, async () => [pod])).toMatchObject([{ since: NOW - 5 * MINUTE }]);
});

test.each([
  ['is between two crashes', { downMinutes: 10, restartCount: 6, readyMinutes: 0.2 }, true],
  ['has stayed ready after its crashes', { downMinutes: 10, restartCount: 6, readyMinutes: 2 }, false],
  ['is new', { downMinutes: 10, restartCount: 0, readyMinutes: 0.2 }, false],
  ['is back before it counted as down', { downMinutes: 3, restartCount: 6, readyMinutes: 0.2 }, false],
])('a Deployment whose ready pod %s stays down only while that pod keeps crashing', async (_, state, isDown) => {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: ago(state.readyMinutes) }];
  const status = { phase: 'Running', conditions, containerStatuses: [{ restartCount: state.restartCount }] };
  const metadata = { name: 'web-1', labels: { app: 'web' } };
  const listPods = async () => [PODS.parse({ apiVersion: 'v1', kind: 'Pod', metadata, status })];
  const down = [deployment({})];
  const up = [deployment(UP)];

  const lostAt = NOW - state.downMinutes * MINUTE;
  const lost = nextIdleWorkloads({ at: lostAt - MINUTE, idle: {} }, down, lostAt);
  const before = nextIdleWorkloads(lost, down, NOW - MINUTE / 2);
  const known = nextIdleWorkloads(before, up, NOW, await findBrieflyReady(before, up, NOW, listPods));

  expect(await findDownWorkloads(up, known, listPods)).toMatchObject(
    isDown ? [{ pods: [{ reason: 'CrashLoopBackOff' }] }] : [],
  );
});

test.each([
  [1, 1, /^no longer accepts writes/],
  [2, 2, /^no longer accepts writes/],
  [2, 1, /^may be the Longhorn volume/],
])(
  '%i Longhorn volumes without a disk are blamed for %i failed devices only as far as is known',
  (count, failed, state) => {
    const mounts = Array.from({ length: count }, (_, index) => ({
      source: `/dev/longhorn/pvc-${index}`,
      of: { podUid: UID, volume: `pvc-${index}` },
    }));
    const kernel = ['sdf', 'sdg'].slice(0, failed).map((subject) => ({ at: NOW, kind: 'fs-failed', subject }));
    const node = { facts: { disks: [{ name: 'sda' }] }, vitals: { mounts, kernel } } as unknown as NodeEvidence;

    expect(deadMountsOf(node, NOW)).toMatchObject(mounts.map(() => ({ state: expect.stringMatching(state) })));
  },
);

test.each([
  ['is an hour old', { ...NO_HISTORY, at: NOW - 60 * MINUTE }, true],
  ['is two days old', { ...NO_HISTORY, at: NOW - 48 * 60 * MINUTE }, false],
  ['is damaged', { at: NOW, boots: 7 }, false],
])('a stored history that %s is used only if it is whole and recent', (_, record, isUsed) => {
  expect(storedHistory(record, NOW)).toEqual(isUsed ? record : NO_HISTORY);
});
