/** Failures that only the vitals show, for a simulated fleet whose cluster `home` has the one node `node-0`. */
import type { MachineFault } from '../../src/sim/faults.ts';
import { putObject } from './put-object.ts';
import type { watchedFleet } from './watched-fleet.ts';

export type Fleet = Awaited<ReturnType<typeof watchedFleet>>;

export interface SilentFault {
  readonly name: string;
  readonly alert: string;
  /** What the alert's summary must say. */
  readonly says: RegExp;
  /** Changes the cluster file. */
  readonly change?: (text: string) => string;
  /** Runs before the watcher starts. */
  prepare?(fleet: Fleet): unknown;
  cause(fleet: Fleet): unknown;
}

const GIB = 2 ** 30;
const UID = '11111111-2222-3333-4444-555555555555';
const VOLUME = {
  kind: 'mount',
  path: `/var/lib/kubelet/pods/${UID}/volumes/kubernetes.io~csi/pvc-1/mount`,
  sizeBytes: 10 * GIB,
  usedBytes: GIB,
} as const;

export function inject(fleet: Fleet, ...faults: readonly MachineFault[]): void {
  for (const fault of faults) fleet.simulation('home').fault('node-0', fault);
}

export function put(fleet: Fleet, path: string, object: object): void {
  putObject(fleet.simulation('home'), 'node-0', path, object);
}

function logged(...lines: readonly string[]): readonly MachineFault[] {
  return lines.map((line) => ({ kind: 'kernel-log', line }));
}

/** The pod default/db-0, with the PVC default/data on this device or export. */
function database(source: string) {
  return (fleet: Fleet): void => {
    put(fleet, '/api/v1/persistentvolumes/pvc-1', {
      metadata: { name: 'pvc-1' },
      spec: { claimRef: { namespace: 'default', name: 'data' }, csi: { driver: 'storage.test', volumeHandle: '1' } },
    });
    put(fleet, '/api/v1/namespaces/default/pods/db-0', {
      metadata: { name: 'db-0', namespace: 'default', annotations: { 'kubernetes.io/config.hash': UID } },
      spec: { nodeName: 'node-0', containers: [{ name: 'db', image: 'db' }] },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    });
    inject(fleet, { ...VOLUME, source });
  };
}

function deadVolume(name: string, source: string, says: RegExp, ...faults: readonly MachineFault[]): SilentFault {
  const whole = new RegExp(`node-0: The PVC default/data ${says.source}.*the pod default/db-0`);

  return {
    name,
    alert: 'VolumeDead',
    says: whole,
    prepare: database(source),
    cause: (fleet) => inject(fleet, ...faults),
  };
}

export function putWeb(fleet: Fleet, spec: object = {}, replicas = 1): void {
  const labels = { app: 'web' };
  put(fleet, '/apis/apps/v1/namespaces/default/deployments/web', {
    metadata: { name: 'web', namespace: 'default' },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web' }], ...spec } },
    },
  });
}

export function putLoadBalancer(fleet: Fleet, ip: string | undefined, port = 80): void {
  put(fleet, '/api/v1/namespaces/default/services/web', {
    metadata: { name: 'web', namespace: 'default', labels: { 'ichor.dev/show-url': 'true' } },
    spec: { type: 'LoadBalancer', ports: [{ port }] },
    status: { loadBalancer: { ingress: ip === undefined ? [] : [{ ip }] } },
  });
}

/** The addresses that accept the watcher's connections. A test of `ServiceUnreachable` lets the probe look here. */
export const OPEN_ADDRESSES = new WeakMap<Fleet, readonly string[]>();

export const SILENT_FAULTS: readonly SilentFault[] = [
  deadVolume(
    "Ceph blocklists a node's RBD client",
    '/dev/rbd2',
    /has I\/O errors/,
    ...logged(
      'rbd: rbd2: write result -108',
      'blk_update_request: I/O error, dev rbd2, sector 0 op 0x1:(WRITE) flags 0x800',
    ),
  ),
  deadVolume(
    "a Longhorn engine's disk goes offline",
    '/dev/longhorn/pvc-1',
    /no longer accepts writes/,
    ...logged(
      'device offline error, dev sdf, sector 8 op 0x1:(WRITE)',
      'EXT4-fs (sdf): Remounting filesystem read-only',
    ),
  ),
  deadVolume('an iSCSI volume turns read-only', '/dev/sdc', /no longer accepts writes/, {
    ...VOLUME,
    source: '/dev/sdc',
    state: 'read-only',
  }),
  deadVolume('an NFS server dies', 'nas:/data', /hangs because its server nas/, {
    ...VOLUME,
    source: 'nas:/data',
    state: 'hung',
  }),
  {
    name: 'an SMB server dies, on a node that also mounts from another server',
    alert: 'VolumeDead',
    says: /node-0: The volume from one of the servers files and nas hangs/,
    prepare(fleet) {
      database('//files/share')(fleet);
      inject(fleet, { ...VOLUME, source: 'nas:/media', path: VOLUME.path.replace('pvc-1', 'pvc-2') });
    },
    cause: (fleet) => inject(fleet, { ...VOLUME, source: '//files/share', state: 'hung' }),
  },
  deadVolume('an NFS export goes stale', 'nas:/data', /is refused by its server nas/, {
    ...VOLUME,
    source: 'nas:/data',
    state: 'failed',
  }),
  {
    name: 'a PVC is full',
    alert: 'VolumeFilling',
    says: /The PVC default\/data is 100% full/,
    prepare: database('/dev/sdc'),
    cause: (fleet) => inject(fleet, { ...VOLUME, source: '/dev/sdc', usedBytes: 10 * GIB }),
  },
  {
    name: 'a PVC fills steadily',
    alert: 'VolumeFilling',
    says: /The PVC default\/data will be full in about \d+ minutes/,
    prepare: database('/dev/sdc'),
    cause: (fleet) => inject(fleet, { ...VOLUME, source: '/dev/sdc', growthPerMinute: GIB / 8 }),
  },
  {
    name: 'memory thrashes',
    alert: 'NodeUnderPressure',
    says: /node-0: The node is short of memory/,
    cause: (fleet) => inject(fleet, { kind: 'pressure', resource: 'memory', percent: 60 }),
  },
  {
    name: "Talos' OOM controller kills a pod",
    alert: 'OutOfMemory',
    says: /The Talos OOM controller killed pods.*default\/db-0/,
    prepare: database('/dev/sdc'),
    cause: (fleet) =>
      inject(
        fleet,
        ...logged(`[talos] Sending SIGKILL to cgroup {"cgroup": "/sys/fs/cgroup/kubepods/burstable/pod${UID}"}`),
      ),
  },
  {
    name: 'a link flaps',
    alert: 'LinkFlapping',
    says: /node-0: The link eno1 keeps going down/,
    cause: (fleet) =>
      inject(fleet, ...logged(...Array.from({ length: 3 }, () => 'e1000e 0000:00:1f.6 eno1: NIC Link is Down'))),
  },
  {
    name: 'the power fails for a moment',
    alert: 'UnexpectedReboot',
    says: /node-0: The node has restarted without shutting down/,
    cause(fleet) {
      fleet.simulation('home').power('node-0', 'off');
      fleet.simulation('home').power('node-0', 'on');
    },
  },
  {
    name: 'an SSD fails',
    alert: 'DiskFailing',
    says: /node-0: The disk \w+.* is failing: SMART: available spare below threshold/,
    change: (text) =>
      `${text.replace(/^talos: .*/m, 'talos: v1.15.0')}patches: [{ apiVersion: v1alpha1, kind: DiskSMARTConfig }]\n`,
    cause(fleet) {
      const disk = fleet.simulation('home').world().machines['node-0']?.installation?.disk ?? '';
      inject(fleet, { kind: 'smart-fails', disk, message: 'available spare below threshold' });
    },
  },
  {
    name: 'a Deployment loses its pods',
    alert: 'WorkloadDown',
    says: /The Deployment default\/web has had no ready pod for 3 minutes/,
    prepare: (fleet) => putWeb(fleet),
    cause: (fleet) => putWeb(fleet, { nodeSelector: { gpu: 'none' } }),
  },
  {
    name: 'a LoadBalancer gets another address',
    alert: 'LoadBalancerChanged',
    says: /default\/web has another address: it had 10.20.0.200, and now has 10.20.0.201/,
    prepare: (fleet) => putLoadBalancer(fleet, '10.20.0.200'),
    cause: (fleet) => putLoadBalancer(fleet, '10.20.0.201'),
  },
  {
    name: "a LoadBalancer's address is no longer announced",
    alert: 'ServiceUnreachable',
    says: /The Service default\/web no longer accepts connections: 10.20.0.200:80/,
    prepare(fleet) {
      putLoadBalancer(fleet, '10.20.0.200');
      OPEN_ADDRESSES.set(fleet, ['10.20.0.200']);
    },
    cause: (fleet) => OPEN_ADDRESSES.set(fleet, []),
  },
];
