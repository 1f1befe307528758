import { readdirSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import {
  all,
  apiRestart,
  failing,
  cluster,
  dnsPods,
  evidenceWith,
  facts,
  finding,
  GIB,
  inside,
  kube,
  log,
  markLogs,
  node,
  NOW,
  planes,
  pod,
  port,
  problem,
  service,
  unreached,
  volume,
  onlyFrom,
  objectsOf,
  type Draft,
  type Change,
} from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';
import { toTroubledPod } from '../gather/kubernetes.ts';
import { COMPONENTS } from '../rule.ts';
import { RULES } from './all.ts';
import { CLUSTER_SERVICE_CASES } from '../../../test/support/cluster-service-cases.ts';
import { VITAL_CASES } from '../../../test/support/vital-cases.ts';
import { summaryWithoutLogs } from '../../app/watch/alert-text.ts';
import { upgradeEvidence } from '../older-reports.ts';
import { inspect, resolveRemedies, type Remedy } from '../remedy.ts';
import { PODS } from '../../kubernetes/kinds/pods.ts';
import { DISRUPTION_BUDGETS } from '../../kubernetes/kinds/workloads.ts';
import { detectionsOf } from '../judge.ts';

const HOUR = 3_600_000;
type Pair = readonly [fires: Change, quiet: Change];
const both = <T>(make: (value: T) => Change, fires: T, quiet: T): Pair => [make(fires), make(quiet)];
/** The rule must fire on a recent log line, but not on the same line from an hour ago. */
const logged = (source: string, text: string): Pair => [log(source, text), log(source, text, HOUR)];
const kernel = (fires: string, quiet: string): Pair => both((text) => log('kernel', text, HOUR), fires, quiet);
const podSays = (text: string): Pair =>
  both((said) => pod('storage-system/agent', 'Error', said), text, 'exit status 1');
/** CoreDNS is ready, and so no troubled pod. */
const hostDnsTimeout = (ageMs: number, ciliumBypassesHost?: true): Change => {
  const text = '[ERROR] plugin/errors: 2 a.example. A: read udp 10.244.0.5:4711->169.254.116.108:53: i/o timeout';
  const podLogs = [{ pod: 'kube-system/coredns-1', node: 'w-1', lines: [{ at: NOW - ageMs, text }] }];
  return kube({ ciliumBypassesHost, podLogs });
};
const pull = (why: string): Change => problem('pull', `failed to pull and unpack image "a.test/b:1": ${why}`);
const pulled = (why: string): Pair => both(pull, why, 'unexpected EOF');
const found = (rule: string): Pair => both(finding, rule, 'manifest-behind');
const failed = (error: string): Pair => both((said) => volume('failed', said), error, 'input/output error');
const crash = (id: string, text: string): Change => problem('crash', `${id} keeps crashing: ${text}`, id);
const refuses = (id: string, text: string): Pair => both((said) => crash(id, said), text, 'exit code 137');
const crashes = (id: string): Pair => both((one) => crash(one, 'exit code 137'), id, 'apid');
const condition = (name: string, state: string, message: string): Change =>
  cluster({ conditions: [{ name, state, message, evidence: [message] }] });
const noLeader = (name: string): Change =>
  all(facts({ etcd: { kind: 'silent' } }, name), problem('etcd-majority', '', 'etcd', name));
const backups = (listed: object): Change => cluster({ backups: { maxAgeMs: HOUR, listed } });
const volumeBackups = (claim: object): Change =>
  cluster({
    volumeBackups: {
      claims: [{ claim: 'default/notes', node: 'w-1', coverage: 'covered', ...claim }],
      jobs: [{ node: 'w-1', name: 'backup-w-1', installedAt: 0, isSuspended: false }],
    },
  });
const halfUpgraded = all(cluster({ kubernetesUpgrade: 'now' }), inside('facts.kubernetesNode', { kubelet: 'v1.35.0' }));
const notUpgraded = all(cluster({ kubernetesUpgrade: 'now' }), inside('wanted', { kubernetes: 'v1.37.0' }));
const address =
  (ip: string, linkName: string, name = 'w-1'): Change =>
  (evidence) =>
    evidence.nodes.find((one: { name: string }) => one.name === name).addresses.push({ address: ip, linkName });
const stuck = (part: object, name = 'w-1'): Change =>
  node(
    { stuckConnections: [{ peer: '10.0.4.11', port: 6443, isOpen: true, unsentBytes: 4000, retransmits: 5, ...part }] },
    name,
  );
const theNode = (part: object): Change => inside('facts.kubernetesNode', part);
const booted = (word: string): Change => facts({ kernelArgs: { commandLine: [word] } });
const noEtcd = (name: string): Change => facts({ etcd: { kind: 'none', service: 'Preparing' } }, name);
const alarm = (name: string): Change => problem('etcd-alarm', `etcd has the alarm ${name}`, 'etcd', 'cp-1');
const slowWrites = (count: number): Change =>
  all(...Array.from({ length: count }, () => log('etcd', '{"msg":"slow fdatasync"}', 0, 'cp-1')));
const panic = log(
  'controller-runtime',
  'controller failed {"error": "controller \\"block.X\\" panicked: runtime error"}',
);
const cordoned = theNode({ schedulable: false });
const gpuPod = pod('ai/job', 'Unschedulable', '0/4 nodes are available: 4 Insufficient nvidia.com/gpu.');
const link = (part: object): Change =>
  inside('config', { links: [{ dhcp: false, addresses: ['10.0.4.21/24'], ...part }] });
const check = (state: string, name = 'gitops', message = 'no'): Change =>
  cluster({ conditions: [{ name, title: name, state, message, evidence: [] }] });

const budgetAllowing = (disruptionsAllowed: number): Change =>
  objectsOf(DISRUPTION_BUDGETS, { status: { expectedPods: 1, disruptionsAllowed } });

const CASES: Readonly<Record<string, readonly Change[]>> = {
  ...CLUSTER_SERVICE_CASES,
  ...VITAL_CASES,
  'powered-off': both(
    (state) => all(port('no-host'), facts({ power: { methods: [{ method: 'redfish', reading: { state } }] } })),
    'off',
    'on',
  ),
  'node-down': both(port, 'filtered', 'refused'),
  'talos-api-closed': both(port, 'refused', 'no-host'),
  'talos-api-unusable': both(port, 'open', 'filtered'),
  'in-maintenance': [
    unreached({ kind: 'maintenance' }),
    all(unreached({ kind: 'maintenance' }), finding('install-disk-missing')),
  ],
  'bundle-outdated': found('bundle-outdated'),
  'bundle-shared': found('bundle-shared'),
  'volume-type-pending': found('volume-type-pending'),
  'volume-not-encrypted': found('volume-not-encrypted'),
  'stray-ca': found('stray-ca'),
  'other-cluster': both((kind) => unreached({ kind }), 'foreign', 'mistaken'),
  'other-machine': both((kind) => unreached({ kind }), 'mistaken', 'foreign'),
  'cloned-machine': both((uuid) => inside('facts.identity', { uuid }), 'uuid-cp-1', undefined),
  'duplicate-hostname': both((hostname) => inside('facts.identity', { hostname }), 'cp-1', 'cp-4'),
  'memory-low': both((availableBytes) => inside('memory', { availableBytes }), GIB / 4, GIB),
  'clock-wrong': both((now) => node({ now }), NOW - HOUR, NOW - 60_000),
  'time-not-synced': both((kind) => problem(kind, 'time is not in sync'), 'time', 'label'),
  'guest-agent-waits': both(
    (state) => service('ext-qemu-guest-agent', state, 'Waiting for file'),
    'Waiting',
    'Running',
  ),
  'bond-port-down': both((bondPortsDown) => node({ bondPortsDown }), ['eno2 of bond0'], []),
  'link-missing': both((name) => link({ name }), 'eth0', 'eno1'),
  'realtek-firmware': kernel(
    'r8169 0000:02:00.0: Unable to load firmware rtl_nic/rtl8125b-2.fw (-2)',
    'r8169 eth0: Link is Up',
  ),
  'broadcom-firmware': kernel(
    'bnx2: Can\'t load firmware file "bnx2/bnx2-mips-09-6.2.1b.fw"',
    'bnx2: NIC Copper Link is Up',
  ),
  'address-on-two-links': both((ip) => address(ip, 'eno2'), '10.0.4.21/24', '10.0.5.21/24'),
  'dhcp-beside-static': both((addresses) => link({ dhcp: true, addresses }), ['10.0.4.21/24'], []),
  'address-missing': both((ip) => inside('wanted', { address: ip }), '10.0.4.22', undefined),
  'address-overlap': both((id) => problem('diagnostic', `${id}: see there`), 'address-overlap', 'kubelet-csr'),
  'foreign-bridge': both((name) => address('172.17.0.1/16', name), 'docker0', 'cni0'),
  'gateway-unreachable': both((ip) => node({ silentNeighbours: [ip] }), '10.0.4.1', '10.0.4.77'),
  'dns-fails': both((dnsError) => node({ dnsError }), 'server misbehaving', undefined),
  'port-blocked': both((peer) => stuck({ isOpen: false, peer }), '10.0.4.11', '203.0.113.1'),
  'mtu-too-large': both((unsentBytes) => stuck({ unsentBytes }), 4000, 40),
  'checksum-errors': both((checksumErrors) => node({ checksumErrors }), 12, 1),
  'tailnet-address': both(
    (ip) => all(address('100.64.0.7/32', 'tailscale0'), theNode({ internalIps: [ip] })),
    '100.64.0.7',
    '10.0.4.21',
  ),
  'vip-not-held': both((vip) => cluster({ vip }), '10.0.4.200', undefined),
  'vip-held-twice': both((ip) => address(ip, 'eno1', 'cp-2'), '10.0.4.100/32', '10.0.4.99/32'),
  'endpoint-without-port': both(
    (host) =>
      all(cluster({ endpoint: { host, port: 443 } }), check('waiting', 'endpoint', 'it does not answer on 443')),
    '10.0.4.100',
    'lb.test',
  ),
  'name-not-in-certificate': logged('kubelet', 'x509: certificate is valid for cp-1, localhost, not api.home.test'),
  'kubeprism-refuses': podSays('dial tcp 127.0.0.1:7445: connect: connection refused'),
  'talosconfig-expires': found('talosconfig-expires'),
  'talosconfig-endpoints': found('talosconfig-endpoints'),
  'kubelet-certificate-expired': both(
    (ready) => all(log('kubelet', 'the client certificate has expired'), inside('facts.kubernetesNode', { ready })),
    false,
    true,
  ),
  'etcd-not-bootstrapped': [planes(noEtcd), noEtcd('cp-2')],
  'etcd-cannot-join': [noEtcd('cp-2'), planes(noEtcd)],
  'etcd-old-data': found('etcd-member-removed'),
  'etcd-split': found('separate-etcds'),
  'etcd-no-quorum': [planes(noLeader), noLeader('cp-3')],
  'etcd-member-cut-off': [noLeader('cp-3'), planes(noLeader)],
  'etcd-learner-stuck': both((ms) => inside('facts.etcd', { learnerSince: NOW - ms }, 'cp-3'), HOUR, 120_000),
  'etcd-too-many-learners': both(
    (name) =>
      all(
        facts({ etcd: { kind: 'none' } }, 'cp-3'),
        log('machined', 'etcdserver: too many learner members in cluster', 0, name),
      ),
    'cp-3',
    'cp-2',
  ),
  'etcd-two-members': both(
    (length) => inside('facts.etcd', { members: Array.from({ length }, () => ({ hostname: 'cp' })) }, 'cp-1'),
    2,
    1,
  ),
  'etcd-full': both(alarm, 'NOSPACE', 'CORRUPT'),
  'etcd-nearly-full': both((sizeBytes) => inside('etcd', { sizeBytes }, 'cp-1'), 1.7 * GIB, 1.5 * GIB),
  'etcd-corrupt': both(alarm, 'CORRUPT', 'NOSPACE'),
  'etcd-slow-disk': both(slowWrites, 3, 1),
  'etcd-unlisted-member': found('etcd-member-unnamed'),
  'etcd-peer-address': both(
    (ip) => all(planes(noLeader), log('etcd', `dial tcp ${ip}:2380: i/o timeout`, 0, 'cp-2')),
    '100.64.0.7',
    '10.0.4.11',
  ),
  'etcd-data-newer': refuses('etcd', '"msg":"discovery failed","error":"version \\"3.7.0\\" is not supported"'),
  'etcd-bad-argument': refuses('etcd', 'flag provided but not defined: -quota'),
  'etcd-crashes': crashes('etcd'),
  'kubelet-bad-setting': refuses('kubelet', 'failed to parse kubelet flag: unknown flag: --pods'),
  'kubelet-without-address': both(
    (ageMs) => all(log('controller-runtime', 'WARN no suitable node IP found', ageMs), node({ lacksNodeIp: true })),
    HOUR,
    1_000,
  ),
  'pod-test-fails': both((olderFailedTests) => kube({ olderFailedTests }), [{ node: 'w-1', what: 'start' }], []),
  'pod-test-failed': both((failedTests) => kube({ failedTests }), [{ node: 'w-1', what: 'reach a new Service' }], []),
  'kubelet-stopped': both(
    (state) => service('kubelet', state, 'cannot delete running task kubelet'),
    'Failed',
    'Preparing',
  ),
  'kubelet-crashes': crashes('kubelet'),
  'control-plane-bad-argument': refuses('kube-scheduler', 'Error: unknown flag: --fast'),
  'api-server-crashes': crashes('kube-apiserver'),
  'controller-crashes': crashes('kube-scheduler'),
  'api-server-down': both((isReady) => facts({ apiServer: { isReady, why: 'refused' } }, 'cp-2'), false, true),
  'cni-missing': both(
    (workloads) => all(theNode({ waitsForCni: true }), kube({ workloads })),
    [],
    [{ name: 'cilium' }],
  ),
  'cni-fails': both(
    (name) => pod(`kube-system/${name}`, 'CrashLoopBackOff'),
    'cilium-x7k2p',
    'cilium-operator-5d4f-x7k2p',
  ),
  'cilium-capabilities': podSays('unable to apply caps: operation not permitted'),
  'legacy-iptables': podSays("iptables v1.8.9 (legacy): can't initialize iptables table `nat'"),
  'two-proxies': both((name) => kube({ ciliumReplacesKubeProxy: true, workloads: [{ name }] }), 'kube-proxy', 'cilium'),
  'coredns-host-dns': [hostDnsTimeout(0, true), hostDnsTimeout(0), hostDnsTimeout(HOUR, true)],
  'coredns-down': both((ready) => kube({ workloads: [{ name: 'coredns', desired: 2, ready }] }), 0, 1),
  'dns-on-one-node': [
    dnsPods(['w-1', 'w-1'], true),
    dnsPods(['w-1', 'cp-1'], true),
    dnsPods(['w-1'], true),
    dnsPods(['w-1', 'w-1'], false),
    dnsPods(['w-1', 'w-1'], true, []),
  ],
  'dns-on-dead-node': [
    all(port('no-host'), dnsPods(['w-1', 'w-1'], false)),
    all(port('no-host'), dnsPods(['w-1', 'w-1'], true)),
    all(port('no-host'), dnsPods(['w-1', 'cp-1'], false)),
    all(port('no-host'), dnsPods(['w-1', 'w-1'], false, [])),
  ],
  'serving-certificate-pending': both(
    (signer) => kube({ pendingCertificates: [{ name: 'csr-1', node: 'w-1', signer }] }),
    'kubernetes.io/kubelet-serving',
    'example.test/own',
  ),
  'node-not-ready': [theNode({ ready: false }), cordoned],
  'node-not-registered': both((kubernetesNode) => facts({ kubernetesNode }), null, undefined),
  'change-pending': both<string[]>((changes) => cluster({ pending: { changes } }), ['a new image on w-1'], []),
  'setting-stays': both(
    (bootId) => {
      const entries = [{ kind: 'stays', memory: 'link', key: 'eth0', text: 'link eth0 keeps the MTU 9000' }] as const;
      return all(facts({ bootId }), theNode({ aftereffects: { bootId: 'first', entries } }));
    },
    'first',
    'second',
  ),
  'plan-finding': [cluster({ clusterFindings: [{ rule: 'vm-snapshot', message: 'a' }] }), finding('file-behind')],
  'node-left-over': found('node-unnamed'),
  'node-cordoned': [cordoned, theNode({ ready: false })],
  'drain-blocked': [all(cordoned, budgetAllowing(0)), budgetAllowing(0), all(cordoned, budgetAllowing(1))],
  'label-refused': both((kind) => problem(kind, 'refused'), 'label', 'time'),
  'kubelets-differ': both(
    (kubeletVersion) => (evidence) => Object.assign(evidence.kubernetes.nodes[0], { kubeletVersion }),
    'v1.35.4',
    '',
  ),
  'manifest-fails': logged(
    'controller-runtime',
    'controller failed {"controller": "k8s.ExtraManifestController", "error": "error downloading \\"https://a.test\\""}',
  ),
  'pod-security': both(
    (message) => kube({ events: [{ object: 'DaemonSet a/b', message }], unreadyWorkloads: [{ name: 'a/b' }] }),
    'is forbidden: violates PodSecurity "baseline:latest"',
    'exceeded quota',
  ),
  'out-of-memory': both((reason) => pod('default/web', reason), 'OOMKilled', 'Error'),
  'pod-unschedulable': both(
    (reason) => pod('a/b', reason, '0/3 nodes are available: 3 had untolerated taint'),
    'Unschedulable',
    'Error',
  ),
  'system-pod-crashes': both((name) => pod(name, 'CrashLoopBackOff'), 'flux-system/source-controller', 'default/web'),
  'check-fails': both(check, 'failed', 'waiting'),
  'image-pull-fails': [pull('unexpected EOF'), pod('default/web', 'Error', 'exit status 1')],
  'registry-unreachable': pulled(
    'failed to do request: Head "https://a.test/v2/b": dial tcp 10.0.4.9:443: connect: connection refused',
  ),
  'image-not-found': pulled('failed to resolve reference "a.test/b:1": a.test/b:1: not found'),
  'registry-tls': pulled('http: server gave HTTP response to HTTPS client'),
  'registry-login': pulled('pull access denied, repository does not exist or may require authorization'),
  'registry-rate-limit': pulled('unexpected status code 429 Too Many Requests'),
  'installer-moved': both(
    (tag) => facts({ install: { failure: `failed to pull ghcr.io/siderolabs/installer:${tag}: not found` } }),
    'v1.14.1',
    'v1.13.99',
  ),
  'install-disk-missing': found('install-disk-missing'),
  'install-disk-ambiguous': found('install-disk-ambiguous'),
  'runs-from-other-disk': found('install-disk-is-another'),
  'install-fails': both((install) => facts({ install }), { failure: 'failed to lock blockdevice' }, { pull: '40%' }),
  'wipes-at-every-boot': both(booted, 'talos.experimental.wipe=system', 'quiet'),
  'platform-differs': both(booted, 'talos.platform=nocloud', 'quiet'),
  'talos-version-differs': both((talos) => facts({ talos }), 'v1.12.4', undefined),
  'booted-older-talos': both(
    (installedWith) =>
      all(
        inside('wanted', { bootsFrom: ['network'] }),
        facts({ talos: 'v1.11.5', configKinds: { kinds: [], installedWith } }),
      ),
    'v1.12.7',
    'v1.11.5',
  ),
  'next-boot-differs': both((next) => facts({ bootEntries: { booted: 'a.efi', next, menu: [] } }), 'b.efi', 'a.efi'),
  'boot-medium-attached': both(
    (isoLabel) =>
      all(
        node({ isContainer: false }),
        facts({
          systemDisk: { devPath: '/dev/sda' },
          disks: [
            { name: 'sdb', devPath: '/dev/sdb', sizeBytes: 1, readonly: false, cdrom: false, contents: [], isoLabel },
          ],
        }),
      ),
    'TALOS_V1_14_1',
    'cidata',
  ),
  'boot-media-too-old': found('boot-media-too-old'),
  'kernel-argument-missing': both((word) => inside('wanted', { kernelArgs: [word] }), 'iommu=pt', '-console'),
  'extension-missing': both(
    (extensions) => all(inside('wanted', { extensions: ['siderolabs/amdgpu'] }), facts({ extensions })),
    [],
    ['amdgpu'],
  ),
  'extension-waits': both(
    (id) => service(id, 'Waiting', 'Waiting for extension service config'),
    'ext-nut-client',
    'kubelet',
  ),
  'extension-crashes': crashes('ext-nut-client'),
  'module-not-loaded': both(
    (ms) => failing('runtime.KernelModuleSpecController', 'error loading module "zfs": not found', ms),
    60_000,
    2_000,
  ),
  'talos-controller-fails': both((error) => failing('k8s.AnyController', error), 'invalid argument', 'i/o timeout'),
  'api-restarted': both(apiRestart, 20_000, 200_000),
  'corefile-edited': [kube({ corefileEdit: { editedBy: 'kubectl', lines: ['+ log'], hidesServices: false } }), all()],
  'hostname-changed': both(
    (to) =>
      all(
        facts({ config: { differences: [{ document: 'HostnameConfig', path: 'hostname', from: 'other', to }] } }),
        kube({ nodes: [{ name: 'w-1', conditions: [] }] }),
      ),
    'w-1',
    'w-2',
  ),
  'address-changed': both(
    (ip) => all(finding('renumbered'), node({ addresses: [] }), theNode({ ready: false, internalIps: [ip] })),
    '10.0.4.21',
    '10.0.4.57',
  ),
  'nvidia-driver': kernel(
    'NVRM: API mismatch: the client has the version 580.1',
    'NVRM: loading NVIDIA UNIX Open Kernel Module',
  ),
  'amd-firmware': kernel(
    'amdgpu: Direct firmware load for amdgpu/psp_14_0_1_toc.bin failed with error -2',
    'amdgpu: SMU is initialized',
  ),
  'gpu-not-offered': [
    gpuPod,
    all(gpuPod, (evidence) => (evidence.kubernetes.nodes[3].allocatable['nvidia.com/gpu'] = '1')),
  ],
  'containerd-fails': crashes('cri'),
  'runtime-unknown': podSays('failed to get sandbox runtime: no runtime for "kata" is configured'),
  'kvm-missing': podSays('failed to create shim task: open /dev/kvm: no such file or directory'),
  'tailscale-key': logged('ext-tailscale', 'backend error: invalid key: API key does not exist'),
  'iscsi-missing': podSays('please make sure you have iscsiadm/open-iscsi installed on the host'),
  'volume-without-disk': failed('no disks matched selector for volume'),
  'volume-without-room': failed('no disks matched for volume (1 matched selector): 1 have not enough space'),
  'volume-mismatch': failed('filesystem type mismatch: ext4 != xfs'),
  'tpm-lock-waits': both(
    (message) => all(service('cri', 'Waiting', message), volume('located', '')),
    'Waiting for TPM to be locked',
    'Waiting for network',
  ),
  'tpm-refuses': failed(
    'error opening encrypted volume: failed to validate PCR policy digest for PCRs [7]: sealing policy digest does not match',
  ),
  'volume-locked': failed('error opening encrypted volume: context deadline exceeded'),
  'disk-locked': failed('failed to acquire shared lock while probing blockdevice'),
  'volume-fails': [
    volume('failed', 'error evaluating disk locator: no such attribute(s): system_disk'),
    volume('waiting', 'input/output error'),
    facts({ volumes: [{ id: 'STATE', phase: 'failed', error: 'no such attribute(s): system_disk' }] }),
  ],
  'disk-full': [
    inside('facts.kubernetesNode', { hasDiskPressure: true }),
    node({ mounts: [{ mountedOn: '/var', sizeBytes: 100 * GIB, availableBytes: 20 * GIB }] }),
  ],
  'talos-controller-panics': [all(panic, panic), panic],
  'boot-stuck': [
    facts({ stage: { stage: 'booting', unmet: [] }, services: [] }),
    facts({ stage: { stage: 'booting', unmet: [] } }),
  ],
  'run-active': both((run) => cluster({ run }), { holder: 'apply', nodes: 'any' }, undefined),
  'node-starting': both(
    (upMs) => facts({ stage: { stage: 'booting', unmet: [] }, starts: { apid: NOW - upMs } }),
    60_000,
    HOUR,
  ),
  'run-unfinished': both((leftovers) => cluster({ leftovers }), ['Application a/b is paused'], []),
  'cni-migration-unfinished': [cluster({ nodesOnFlannel: ['w-1'] }), cluster({})],
  'kubernetes-upgrade-unfinished': [halfUpgraded, notUpgraded],
  'kubernetes-version-differs': [notUpgraded, halfUpgraded],
  'version-owner-behind': both(
    (version) =>
      all(
        facts({ talos: 'v1.13.9' }),
        inside('wanted', { talos: 'v1.13.9' }),
        cluster({ versionOwners: [{ product: 'Talos', enforced: { 'w-1': version } }] }),
      ),
    'v1.13.7',
    'v1.14.0',
  ),
  'backup-old': both((ageMs) => backups({ kind: 'read', value: [{ takenAt: NOW - ageMs }] }), 2 * HOUR, HOUR / 2),
  'backups-unreadable': [backups({ kind: 'unread', why: '403' }), backups({ kind: 'read', value: [] })],
  'volume-backup-failed': both((overdueAt) => volumeBackups({ folder: 'files', overdueAt }), NOW - HOUR, NOW + HOUR),
  'volume-not-covered': both((coverage) => volumeBackups({ coverage }), 'elsewhere', 'covered'),
  'volume-not-restored': both(
    (unrestored) => volumeBackups({ unrestored }),
    { history: '0a1b2c3d', takenAt: NOW },
    undefined,
  ),
  'volume-backup-unclaimed': both(
    (unclaimed) => cluster({ volumeBackups: { claims: [], jobs: [], unclaimed } }),
    ['default/notes'],
    [],
  ),
  'volumes-on-dead-node': [all(volumeBackups({}), port('no-host')), volumeBackups({})],
  'volume-history-unclear': both((unclear) => volumeBackups({ unclear }), ['0a1b2c3d', '4e5f6a7b'] as const, undefined),
  'chain-item-missing': both(
    (missingChainItems) => cluster({ missingChainItems }),
    [{ name: 'spegel', listedIn: 'helmfile.yaml', lacking: 'the checkout' }],
    [],
  ),
  'certificate-expires': both(
    (state) => cluster({ certificates: [{ name: 'Talos CA', source: 'bundle', state, fix: 'ichor rotate talos-ca' }] }),
    'expiring',
    'valid',
  ),
  'inventory-conflict': both((conflict) => node({ conflict }), { message: 'it is w-2', hint: 'Swap them.' }, undefined),
  'vm-missing': both((kind) => all(port('no-host'), facts({ virtualMachine: { kind } })), 'absent', 'there'),
  'power-unknown': both<object>(
    (one) => facts({ power: { methods: [{ method: 'redfish', ...one }] } }),
    { failure: { message: '401' } },
    { reading: { state: 'on' } },
  ),
  'facts-unreported': both((unreported) => node({ unreported }), ['etcd (no answer)'], []),
  'setting-not-in-effect': both(
    (paths) => facts({ notInEffect: [{ part: 'sysctl vm.swapiness', why: 'the kernel has not applied it', paths }] }),
    ['machine.sysctls.vm.swapiness'],
    undefined,
  ),
  'config-staged': both(
    (isStagedByIchor) =>
      facts({
        config: {
          differences: [],
          isStagedByIchor,
          unwantedStored: [{ document: 'v1alpha1', path: 'debug', to: 'true' }],
        },
      }),
    false,
    true,
  ),
  'config-in-try-mode': both((isTried) => facts({ configTrial: { isTried } }), true, false),
  'endpoint-down': both(
    (message) => condition('endpoint', 'waiting', message),
    'x does not answer on 6443',
    'x answers on 6443, and lacks cp-2',
  ),
  'gitops-not-in-sync': both(
    (state) => condition('gitops', state, 'GitRepository a/b: authentication required'),
    'waiting',
    'skipped',
  ),
  'second-argocd': [cluster({ secondArgoCds: [{ namespace: 'argocd', controllers: [] }] }), all()],
  'check-waits': both((state) => condition('storage', state, '1 claim has no volume'), 'waiting', 'succeeded'),
};

function onlyReads(remedy: Remedy): boolean {
  const { text, commands } = resolveRemedies([{ remedy }]);
  const acts =
    commands.some(({ role }) => role !== 'inspect') ||
    /\b(allow|correct|create|delete|install|reboot|remove|replace|restart|undo)\b/i.test(text);
  return /\b(logs?(?! in\b)|describe|dmesg|get pods)\b/.test(text) && !acts;
}

test('reading a log or an object is the whole fix of no rule', () => {
  expect(onlyReads([inspect('ichor logs NODE etcd'), ' shows why.'])).toBe(true);
  expect(RULES.filter(({ remedy }) => onlyReads(remedy)).map(({ id }) => id)).toEqual([]);
});

describe.each(RULES.filter(({ find }) => find !== undefined))('the rule $id', (rule) => {
  const [fires = all(), ...quiet] = CASES[rule.id] ?? [];

  const find = (evidence: Draft) => detectionsOf(rule, upgradeEvidence(evidence));

  test('detects its fault using only the sources that it declares', () => {
    expect(rule.reads).not.toHaveLength(0);
    expect(find(evidenceWith(fires, onlyFrom(rule.reads ?? [])))).not.toEqual([]);
  });

  test('has no fix that ends at reading a log or an object', () => {
    const remedies = find(evidenceWith(fires)).map(({ remedy = rule.remedy }) => remedy);

    expect(remedies.filter(onlyReads)).toEqual([]);
  });

  test('gives an alert no line of a log', () => {
    const evidence = upgradeEvidence(evidenceWith(fires, markLogs));

    expect(
      JSON.stringify(diagnose(evidence, [rule]).map((cause) => [summaryWithoutLogs(cause), cause.remedy])),
    ).not.toContain('CANARY');
  });

  test('does not fire on similar cases', () => {
    expect(new Set(quiet.map((change) => find(evidenceWith(change)).length))).toEqual(new Set([0]));
  });
});

test('failed lookups of the probe are a consequence of a host resolver that CoreDNS cannot reach', () => {
  const probe = [{ kind: 'tested', node: 'cp-1', peers: [], failed: ['upstream'] }];

  expect(diagnose(evidenceWith(hostDnsTimeout(0, true), cluster({ probe })))).toMatchObject([
    { rule: 'coredns-host-dns', consequences: [{ rule: 'upstream-dns-fails' }] },
  ]);
});

const HOSTNAME = 'kubernetes.io/hostname';
const requiring = (...values: string[]) => {
  const nodeSelectorTerms = [{ matchExpressions: [{ key: HOSTNAME, operator: 'In', values }] }];
  return { affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } } };
};

test.each([
  [{ nodeSelector: { [HOSTNAME]: 'w-9' } }, 'A pod selects the Node w-9, which does not exist'],
  [requiring('w-9'), 'A pod selects the Node w-9, which does not exist'],
  [requiring('w-9', 'cp-1'), 'A pod cannot be scheduled on any node'],
  [{ nodeSelector: { [HOSTNAME]: 'cp-1', gpu: 'yes' } }, 'A pod cannot be scheduled on any node'],
])('a pod that waits with %j is reported as: %s', (spec, message) => {
  const why = "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.";
  const conditions = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: why }];
  const metadata = { name: 'web', namespace: 'default', uid: '1', resourceVersion: '1' };
  const live = { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: { phase: 'Pending', conditions } };
  const nodes = [{ name: 'cp-1', conditions: [], allocatable: {} }];

  const problems = diagnose(evidenceWith(kube({ nodes, pods: [toTroubledPod(PODS.parse(live), [], NOW)] })));

  expect(problems).toMatchObject([{ rule: 'pod-unschedulable', message }]);
});

test.each([
  [['dns'], false],
  [['large:w-1'], true],
])('a stalled connection beside a pod test that failed %j blames the MTU: %s', (failed, isBlamed) => {
  const probe = [{ kind: 'tested', node: 'cp-1', peers: ['cp-1', 'w-1'], failed }];

  const problems = diagnose(evidenceWith(all(stuck({}), cluster({ probe }))));

  expect(JSON.stringify(problems).includes('mtu-too-large')).toBe(isBlamed);
});

test('no rule fires on a healthy cluster', () => {
  expect(diagnose(evidenceWith())).toEqual([]);
});

test('every rule file is listed in RULES, with its file name as the id', () => {
  const files = readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' });

  expect(RULES.map(({ id }) => id).toSorted()).toEqual(
    files.flatMap((file) => /\/(.*)\.ts$/.exec(file)?.[1] ?? []).toSorted(),
  );
});

test('no rule lists a later component in `follows`, so causes cannot form a cycle', () => {
  expect(
    RULES.filter(({ component, follows = [] }) =>
      follows.some((one) => COMPONENTS.indexOf(one) > COMPONENTS.indexOf(component)),
    ),
  ).toEqual([]);
});
