/** For each rule on the vitals, a change of a healthy cluster's evidence on which it fires, and close ones on which it is quiet. */
import { kernelEventsIn } from '../../src/health/vitals/kernel-events.ts';
import { all, cluster, GIB, kube, node, NOW, type Change } from './doctor-evidence.ts';

const MINUTE = 60_000;
const POD_VOLUME = { podUid: 'uid-1', volume: 'pvc-1' };
const ROOMY = { sizeBytes: 10 * GIB, availableBytes: 8 * GIB };

const mount = (source: string, more: object = {}) => ({
  source,
  path: '/var/lib/kubelet/pods/x',
  of: POD_VOLUME,
  ...ROOMY,
  ...more,
});

const kernel = (lines: readonly string[], ageMs = 0) =>
  kernelEventsIn(lines.map((text) => ({ at: NOW - ageMs, text })));

const vitals = (part: object): Change => node({ vitals: part });

const READ_ONLY = 'EXT4-fs (sdc): Remounting filesystem read-only';
const LINK_DOWN = '[talos] link state changed {"component": "controller-runtime", "link": "eno1", "up": false}';
const KILL =
  '[talos] Sending SIGKILL to cgroup {"cgroup": "/sys/fs/cgroup/kubepods/burstable/pod11111111-2222-3333-4444-555555555555"}';
const EPHEMERAL = { source: '/dev/sda4', path: '/var', ...ROOMY };
const RECOVERY = 'XFS (sda4): Starting recovery (logdev: internal)';

const pressure = (resource: string, lastMinute: number, lastFiveMinutes: number): Change => {
  const calm = { lastMinute: 0, lastFiveMinutes: 0 };

  return vitals({ pressure: { memory: calm, io: calm, [resource]: { lastMinute, lastFiveMinutes } } });
};

export const VITAL_CASES: Readonly<Record<string, readonly Change[]>> = {
  'network-volume-dead': [
    vitals({ mounts: [mount('/dev/sdc')], kernel: kernel([READ_ONLY], 600 * MINUTE) }),
    vitals({ mounts: [mount('/dev/sdd')], kernel: kernel([READ_ONLY]) }),
    vitals({ mounts: [mount('/dev/sdc')], kernel: kernel([READ_ONLY, 'EXT4-fs (sdc): mounted filesystem 1a2b r/w']) }),
    vitals({ mounts: [mount('/dev/sdc')], kernel: kernel(['I/O error, dev sdc, sector 8'], 10 * MINUTE) }),
    vitals({ mounts: [mount('/dev/sda4', { sizeBytes: 0 }), EPHEMERAL] }),
    vitals({ mounts: [mount('nas:/data')], kernel: kernel(['nfs: server nas not responding, timed out']) }),
    all(
      vitals({ mounts: [mount('/dev/sdc', { sizeBytes: 0 })] }),
      kube({ affectedPods: [{ name: 'default/db-0', uid: 'uid-1', node: 'w-1', isActive: false, claims: [] }] }),
    ),
  ],
  'node-under-pressure': [
    pressure('memory', 40, 15),
    pressure('memory', 40, 4),
    pressure('memory', 5, 30),
    pressure('io', 70, 60),
  ],
  'memory-kills': [vitals({ kernel: kernel([KILL]) }), vitals({ kernel: kernel([KILL], 61 * MINUTE) })],
  'volume-filling': [
    vitals({ mounts: [mount('/dev/sdc', { availableBytes: GIB / 2 })] }),
    vitals({ mounts: [mount('/dev/sdc', { availableBytes: 2 * GIB })] }),
    vitals({ mounts: [mount('/dev/sdc', { availableBytes: 0, isReadOnly: true })] }),
    vitals({ mounts: [mount('/dev/sdc', { sizeBytes: 0, availableBytes: 0 })] }),
    all(vitals({ mounts: [mount('/dev/sdc')] }), cluster({ volumeForecasts: { 'default/other': NOW } })),
  ],
  'link-flaps': [
    vitals({ kernel: kernel([LINK_DOWN, LINK_DOWN, LINK_DOWN]) }),
    vitals({
      kernel: kernel([
        LINK_DOWN,
        LINK_DOWN,
        'igc 0000:02:00.0 eno1: NIC Link is Down',
        'igc 0000:02:00.0 eno1: NIC Link is Down',
      ]),
    }),
    vitals({ kernel: kernel([LINK_DOWN, LINK_DOWN, LINK_DOWN], 61 * MINUTE) }),
  ],
  'unexpected-reboot': [
    vitals({ mounts: [EPHEMERAL], kernel: kernel([RECOVERY]) }),
    vitals({ mounts: [EPHEMERAL], kernel: kernel([RECOVERY]), restart: { at: NOW, notice: 'announced' } }),
    vitals({
      mounts: [EPHEMERAL],
      kernel: kernel(['XFS (sda4): Ending clean mount']),
      restart: { at: NOW, notice: 'none' },
    }),
    vitals({ mounts: [EPHEMERAL], kernel: kernel(['XFS (sdc): Starting recovery (logdev: internal)']) }),
    vitals({ mounts: [EPHEMERAL], kernel: kernel([RECOVERY], 25 * 60 * MINUTE) }),
    vitals({ restart: { at: NOW, notice: 'unknown' } }),
  ],
  'disk-failing': [false, true].map((isHealthy) => vitals({ smart: [{ disk: 'sda', isHealthy, message: '' }] })),
  'workload-down': [
    kube({ downWorkloads: [{ kind: 'Deployment', name: 'default/web', since: NOW - 4 * MINUTE, pods: [] }] }),
    all(),
  ],
  'load-balancer-address': [
    kube({ loadBalancers: [{ name: 'default/web', addresses: [], former: ['10.0.4.200'], since: NOW }] }),
    all(),
  ],
  'service-unreachable': [
    kube({ silentServices: [{ name: 'default/web', address: '10.0.4.200:80', since: NOW }] }),
    all(),
  ],
};
