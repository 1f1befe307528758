/** Every fault of the simulator and of the doctor's scenarios: how it is made, its first cause, and how its advice is followed. */
import { copyFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { CallFault, MachineFault } from '../../src/sim/faults.ts';
import { readActiveMachineConfig } from '../../src/talos-api/resources/machine-config.ts';
import type { ClusterFile } from '../talos/cluster/site.ts';
import { ADVICE, APPLY, type Advice, type DoctorFault } from '../talos/lab/advice.ts';
import { OBJECT_FAULTS } from '../talos/scenarios/doctor-cures.ts';
import type { CureLab } from './cure-lab.ts';

type Action = (world: CureLab) => unknown;

interface Row extends Advice {
  /** The number of control planes, if not one. */
  readonly planes?: number;
  readonly file?: (file: ClusterFile) => unknown;
  readonly make: Action;
  /** The doctor's first cause. Absent if the fault does a running cluster no harm: then there must be no advice. */
  readonly cause?: string;
  /** What `byHand` asks for. */
  readonly work?: Action;
}

const RESTART = { kind: 'restart' } as const;
export const HEAL = { kind: 'heal' } as const;
const WIPE = { kind: 'boot-entry', entry: 'reset-maintenance' } as const;

export const fault =
  (...faults: readonly MachineFault[]): Action =>
  ({ simulation }) =>
    faults.forEach((one) => simulation.fault('cp-1', one));
const calls =
  (one: CallFault, method?: string): Action =>
  ({ simulation }) =>
    simulation.faults.add({ machine: 'cp-1', fault: one, ...(method && { method }) });
const patched =
  (patch: object): Action =>
  ({ lab }) =>
    lab.edit((file) => file.patches.push(patch));
const inOrder =
  (...actions: readonly Action[]): Action =>
  async (world) => {
    for (const action of actions) await action(world);
  };
const etcdAt = (fileShare: number, usedShare: number): Action =>
  fault({ kind: 'etcd-size', fileBytes: Math.round(fileShare * 2 ** 31), usedBytes: Math.round(usedShare * 2 ** 31) });
const powerOn: Action = ({ lab }) => Promise.all(lab.nodes.map((node) => lab.machines.start(node)));
const withBmc = (file: ClusterFile) =>
  Object.assign(file.nodes['cp-1'] ?? {}, {
    power: { redfish: { address: '10.5.0.201', credentials: { env: 'BMC' } } },
  });

/** Sets an argument behind Ichor's back. */
function argument(component: string, name: string, value: string): Action {
  return ({ witness }) =>
    witness.ask('cp-1', async (session) => {
      const documents = parseAllDocuments((await readActiveMachineConfig(session, {}))?.text ?? '');
      documents[0]?.setIn([...component.split('.'), 'extraArgs', name], value);
      await session.applyConfiguration({ config: documents.map(String).join(''), mode: 'auto' });
    });
}

const wipeEtcd: Action = ({ witness }) =>
  witness.ask('cp-1', (session) =>
    session.reset({ graceful: false, reboot: true, partitions: [{ label: 'EPHEMERAL', wipe: true }] }),
  );

const saveBackup: Action = async ({ lab, folder }) => {
  const [, path = ''] = /Saved\s+(\S+)/.exec((await lab.ichor('backup --plaintext')).text) ?? [];
  copyFileSync(resolve(folder, path), resolve(folder, 'saved.tar'));
};

const LARGER_QUOTA = {
  ...ADVICE['etcd-full'],
  work: patched({ cluster: { etcd: { extraArgs: { 'quota-backend-bytes': String(2 ** 32) } } } }),
};
const HANGS = {
  cause: 'talos-api-unusable',
  byHand: /A reboot often fixes it/,
  work: inOrder(({ simulation }) => simulation.faults.clear(), fault(HEAL, RESTART)),
};

/** The types fail for a new kind of fault without a row. */
const MACHINE_FAULTS: Record<MachineFault['kind'], Row> = {
  dead: { file: withBmc, make: fault({ kind: 'dead' }), cause: 'powered-off' },
  silent: { ...HANGS, make: fault({ kind: 'silent' }) },
  heal: { make: fault({ kind: 'silent' }, HEAL) },
  restart: { make: fault(RESTART) },
  'wrong-certificate': {
    planes: 3,
    make: fault({ kind: 'wrong-certificate' }),
    cause: 'other-cluster',
    byHand: /Reset Talos installation/,
    work: fault(HEAL, { kind: 'boot-entry', entry: 'reset' }),
    choose: APPLY,
  },
  'clock-skew': {
    make: fault({ kind: 'clock-skew', ms: 400 * 86_400_000 }),
    cause: 'talos-api-unusable',
    byHand: /clock/,
    work: fault({ kind: 'clock-skew', ms: 0 }),
  },
  'disk-missing': {
    make: fault({ kind: 'disk-missing', disk: 'sda' }, RESTART),
    cause: 'volume-without-disk',
    byHand: /Reconnect/,
    work: fault(HEAL, RESTART),
  },
  'install-fails': { make: fault({ kind: 'install-fails', message: 'no space' }) },
  'boot-fails': {
    make: fault({ kind: 'boot-fails', talos: 'v1.13.9', message: 'read-only file system' }, RESTART),
    cause: 'boot-stuck',
    byHand: /Fix the cause/,
    work: fault(HEAL),
    choose: /^ichor reboot/,
    confirm: 'reboot:cp-1',
  },
  'boot-entry': { planes: 3, make: fault(WIPE), cause: 'in-maintenance' },
  recreate: {
    file: (file) => Object.assign(file, { platform: 'container', install: undefined }),
    make: fault({ kind: 'recreate', wipe: [] }),
    cause: 'node-down',
    ...ADVICE['node-down'],
    work: powerOn,
  },
  'etcd-corrupt': {
    planes: 3,
    make: fault({ kind: 'etcd-corrupt' }),
    cause: 'etcd-corrupt',
    choose: /^ichor (talosctl|apply)/,
    values: { MEMBER: 'cp-1', OTHER_MEMBER: 'cp-2' },
  },
  'etcd-size': { planes: 3, make: etcdAt(1.1, 0.1), cause: 'etcd-full' },
  'time-server-silent': {
    make: fault({ kind: 'time-server-silent', server: 'time.cloudflare.com' }, RESTART),
    cause: 'time-not-synced',
    byHand: /Set `network.timeservers`/,
    work: ({ lab }) => lab.edit((file) => (file.network['timeservers'] = ['time.test'])),
    choose: APPLY,
  },
  'keys-unavailable': {
    file: (file) =>
      (file['volumes'] = {
        EPHEMERAL: { maxSize: '40GB' },
        vault: { disk: 'system', size: '1GB', encryption: { provider: 'luks2', keys: [{ slot: 0, nodeID: {} }] } },
      }),
    make: fault({ kind: 'keys-unavailable' }, RESTART),
    cause: 'volume-locked',
    byHand: /Make its KMS reachable/,
    work: fault(HEAL),
  },
  'kernel-log': {
    make: fault(
      { kind: 'kernel-log', line: 'i915 0000:00:02.0: Direct firmware load for i915/x.bin failed with error -2' },
      RESTART,
    ),
    cause: 'check-waits',
    byHand: /`image.extensions`/,
    // The fault logs its line whatever the image has, so it ends with the edit. Only the upgrade's reboot clears the log.
    work: inOrder(fault(HEAL), ({ lab }) => lab.edit((file) => (file['image'] = { extensions: ['i915'] }))),
    choose: APPLY,
    confirm: 'reboot:cp-1',
  },
  pressure: {
    make: fault({ kind: 'pressure', resource: 'memory', percent: 100 }),
    cause: 'node-under-pressure',
    byHand: /add memory/,
    work: fault(HEAL),
  },
  mount: {
    make: fault({ kind: 'mount', source: '/dev/sdb1', path: '/var/mnt/data', sizeBytes: 1e9, usedBytes: 1e9 }),
    cause: 'disk-full',
    byHand: /enlarge the disk/,
    work: fault(HEAL),
  },
  // This Talos does not report SMART.
  'smart-fails': { make: fault({ kind: 'smart-fails', disk: 'sda', message: 'worn out' }) },
  images: {
    make: fault({ kind: 'images', unusedBytes: 1e13 }),
    cause: 'disk-full',
    byHand: /imageGCHighThresholdPercent: 70.*imageGCLowThresholdPercent: 55/,
    work: patched({
      machine: { kubelet: { extraConfig: { imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 55 } } },
    }),
    choose: APPLY,
  },
  'image-missing': {
    make: inOrder(fault({ kind: 'image-missing', image: 'registry.k8s.io/etcd' }), wipeEtcd),
    cause: 'registry-unreachable',
    ...ADVICE['registry-unreachable'],
    work: fault(HEAL),
    choose: APPLY,
  },
  file: { make: fault({ kind: 'file', path: '/var/lib/x' }) },
  // Another switch of the same network.
  moved: { make: fault({ kind: 'moved', subnet: '10.5.0.0/24', gateway: '10.5.0.1' }) },
  address: { make: fault({ kind: 'address', ip: '10.5.0.240', atOnce: true }) },
  'disk-names-swap': { make: fault({ kind: 'disk-names-swap' }, RESTART) },
  'config-ignored': { make: fault({ kind: 'config-ignored' }) },
  'zero-offsets': { make: fault({ kind: 'zero-offsets' }) },
};

const CALL_FAULTS: Record<CallFault['kind'], Row> = {
  slow: { make: calls({ kind: 'slow', ms: 1_000 }) },
  silent: { ...HANGS, make: calls({ kind: 'silent' }) },
  'reply-held': { ...HANGS, make: calls({ kind: 'reply-held' }) },
  'reply-lost': { ...HANGS, make: calls({ kind: 'reply-lost' }) },
  broken: { ...HANGS, make: calls({ kind: 'broken' }) },
  // Ichor cannot know the cure for an arbitrary error, so it only says where to look.
  refused: { ...HANGS, byHand: /node's log/, make: calls({ kind: 'refused', code: 'Internal', message: 'broken' }) },
  'cut-stream': { make: calls({ kind: 'cut-stream', afterMessages: 1 }, 'Logs') },
  'end-stream': { make: calls({ kind: 'end-stream', afterMessages: 1 }, 'Logs') },
};

const ofObjects = (name: keyof typeof OBJECT_FAULTS): Row => ({ make: ({ lab }) => OBJECT_FAULTS[name](lab) });

/** A string names the recorded report of a fault that needs real packets or programs. Only its real scenario can follow the advice. */
const SCENARIO_FAULTS: Record<DoctorFault, Row | string> = {
  'dns-fails': 'dns-fails',
  'gateway-unreachable': 'gateway-unreachable',
  'registry-unreachable': 'registry-unreachable',
  'image-not-found': 'image-not-found',
  'port-blocked': 'port-blocked.etcd',
  'mtu-too-large': 'mtu-too-large',
  'packet-loss': 'packet-loss.layer',
  'pod-traffic-fails': 'pod-traffic-fails.layer',
  'address-taken': 'address-taken.layer',
  'pod-security': 'pod-security',
  'etcd-bad-argument': 'etcd-bad-argument',
  corefile: 'coredns-down.layer',
  'node-down': {
    planes: 3,
    make: ({ lab }) => Promise.all(['cp-2', 'cp-3'].map((node) => lab.machines.stop(node))),
    work: powerOn,
  },
  'node-cordoned': { planes: 3, ...ofObjects('node-cordoned') },
  'coredns-down': ofObjects('coredns-down'),
  'manifest-object-missing': ofObjects('manifest-object-missing'),
  'api-service-down': ofObjects('api-service-down'),
  'webhook-down': ofObjects('webhook-down'),
  'in-maintenance': { make: fault(WIPE) },
  'etcd-not-bootstrapped': { make: wipeEtcd },
  'cni-missing': {
    file: (file) => (file.network['cni'] = 'none'),
    make() {},
    work: ({ lab }) => lab.edit((file) => (file.network['cni'] = 'cilium')),
  },
  'node-not-registered': { planes: 3, make: ({ witness }) => witness.kubectl('delete', 'node/cp-2') },
  'kubelet-bad-setting': { make: argument('machine.kubelet', 'max-pods', 'many') },
  'control-plane-bad-argument': { make: argument('cluster.apiServer', 'insecure-port', '0') },
  'etcd-full': { ...LARGER_QUOTA, make: etcdAt(1.1, 1.05) },
  'serving-certificate-pending': {
    // The request outlives the cure.
    make: inOrder(argument('machine.kubelet', 'rotate-server-certificates', 'true'), ({ witness }) =>
      witness.put('/apis/certificates.k8s.io/v1/certificatesigningrequests/csr-1', {
        spec: { signerName: 'kubernetes.io/kubelet-serving', username: 'system:node:cp-1' },
      }),
    ),
  },
};

const VARIANTS: Record<string, Row> = {
  'a full etcd with one member': { make: etcdAt(1.1, 0.1), cause: 'etcd-full' },
  'an etcd file near the quota': { make: etcdAt(0.95, 0.1), cause: 'etcd-nearly-full' },
  'etcd data near the quota': { ...LARGER_QUOTA, make: etcdAt(0.95, 0.85), cause: 'etcd-nearly-full' },
  'a locked STATE': {
    file: (file) => {
      const keys = [{ slot: 0, kms: { endpoint: 'https://kms.test:4443' } }];
      file['volumes'] = { STATE: { encryption: { provider: 'luks2', keys } } };
    },
    make: fault({ kind: 'keys-unavailable' }, RESTART),
    cause: 'node-down',
    byHand: /STATE volume is locked/,
    work: fault(HEAL, RESTART),
  },
  'a corrupt only member': {
    make: inOrder(saveBackup, fault({ kind: 'etcd-corrupt' })),
    cause: 'etcd-corrupt',
    choose: /^ichor restore/,
    values: { FILE: 'saved.tar' },
    confirm: 'erase:cp-1,overwrite:etcd',
  },
};

const adviceByFault: Readonly<Record<string, Advice>> = ADVICE;
export const scenarioFaults = Object.entries(SCENARIO_FAULTS).map(([name, row]) => ({
  name,
  row,
  advice: adviceByFault[name] ?? {},
}));

export const SIMULATED_FAULTS: readonly (readonly [string, Row])[] = [
  ...Object.entries(MACHINE_FAULTS).map(([kind, row]) => [`the machine fault ${kind}`, row] as const),
  ...Object.entries(CALL_FAULTS).map(([kind, row]) => [`the call fault ${kind}`, row] as const),
  ...scenarioFaults.flatMap(({ name, row, advice }) =>
    typeof row === 'string' ? [] : [[name, { cause: name, ...advice, ...row }] as const],
  ),
  ...Object.entries(VARIANTS),
];
