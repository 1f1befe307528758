import { expect, test } from 'vitest';
import {
  all,
  cluster,
  evidenceWith,
  inside,
  kube,
  log,
  node,
  NOW,
  pod,
  problem,
  volume,
  type Change,
} from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';
import { COMPONENTS } from './rule.ts';
import { RULES } from './rules/all.ts';

const off = node({ sysctls: { 'net.ipv4.ip_forward': 0 } });
const causeOf = (rule: string, ...changes: readonly Change[]) =>
  diagnose(evidenceWith(...changes)).find((cause) => cause.rule === rule);
const manifest = (error: string, ageMs = 0): Change =>
  log('controller-runtime', `k8s.ExtraManifestController error downloading "https://a.test": ${error}`, ageMs);
const creating = (what: string): Change =>
  log('controller-runtime', `k8s.ManifestApplyController error creating ${what}`, 0);
const running = cluster({ run: { holder: 'ichor apply', nodes: 'any' } });
const noDns = node({ dnsError: 'server misbehaving' });
const refusal = (message: string): Change =>
  kube({ refusals: [{ object: 'Deployment a/b', by: 'controller', message }] });

test.each<[string, boolean, string, Change]>([
  ['forwarding-off', true, 'during a run', all(off, running)],
  ['pods-refused', true, 'by a quota during a run', all(refusal('exceeded quota: q'), running)],
  [
    'pods-refused',
    false,
    'for a missing account during a run',
    all(refusal('error looking up service account'), running),
  ],
  ['manifest-fails', false, 'with a full etcd', creating('etcd session: etcdserver: mvcc: database space exceeded')],
  ['manifest-fails', true, 'with a refused object', creating('v1/ConfigMap/a: metadata.name: Invalid value')],
  ['manifest-fails', true, 'with 401 beside a DNS fault', all(manifest('bad response code: 401'), noDns)],
  [
    'manifest-fails',
    false,
    'in a lookup beside a DNS fault',
    all(manifest('lookup a.test: server misbehaving'), noDns),
  ],
  [
    'manifest-fails',
    false,
    'before the last config change',
    all(manifest('EOF', 60_000), node({ config: { links: [], mirrors: [], changedAt: NOW - 30_000 } })),
  ],
])('%s is a cause of its own: %s, %s', (rule, isCause, _, change) => {
  expect(causeOf(rule, change) !== undefined).toBe(isCause);
});

const notReady = inside('facts.kubernetesNode', { ready: false });
const etcdFull: Change = ({ nodes }) => nodes[0].problems.push({ kind: 'etcd-alarm', id: 'NOSPACE', message: '' });
const check = (name: string, stage: string): Change =>
  cluster({ conditions: [{ name, stage, title: name, state: 'failed', message: '0 of 2 ready', evidence: [] }] });
const coredns = (desired: number, why?: string): Change =>
  kube({
    workloads: [{ name: 'coredns', desired, ready: 0 }],
    unreadyWorkloads: [{ name: 'kube-system/coredns', why }],
  });
const noImage = (name: string): Change => pod(name, 'ErrImagePull', 'failed to resolve reference "a": not found');
const crashes = (name: string, line = 'panic'): Change => pod(name, 'CrashLoopBackOff', line);
const quotaOn = (name: string): Change =>
  kube({ refusals: [{ object: `Deployment ${name}`, by: 'controller', message: 'exceeded quota: q' }] });
const pull = (error: string): Change => problem('pull', `failed to do request: dial tcp${error}`);
const badFlag = (name: string): Change => problem('crash', `${name} keeps crashing: unknown flag: --a`, name, 'cp-1');
const apiDown = inside('facts', { apiServer: { isReady: false, why: 'refused' } }, 'cp-1');
const blocked = (port: number): Change =>
  node({ stuckConnections: [{ peer: '10.0.4.21', port, isOpen: false }] }, 'cp-1');

test.each<[string, string, string, Change]>([
  ['check-fails', 'check-fails', 'CoreDNS beside a full etcd', all(etcdFull, check('coredns', 'ready'))],
  [
    'check-fails',
    'coredns-down',
    'CoreDNS under a quota',
    all(etcdFull, coredns(2, 'exceeded quota'), check('coredns', 'ready')),
  ],
  ['check-fails', 'etcd-full', 'etcd', all(etcdFull, check('etcd-healthy', 'talos-api'))],
  [
    'check-fails',
    'check-fails',
    'a disk beside a refused pod',
    all(refusal('a policy'), check('disk-sizes', 'talos-api')),
  ],
  [
    'coredns-down',
    'pods-refused',
    'under its quota',
    all(coredns(2, 'exceeded quota'), quotaOn('kube-system/coredns')),
  ],
  ['coredns-down', 'coredns-down', "beside another namespace's quota", all(coredns(2), quotaOn('shop/web'))],
  ['coredns-down', 'coredns-down', 'scaled to zero beside a Node that is not Ready', all(coredns(0), notReady)],
  [
    'coredns-down',
    'coredns-down',
    'with a bad Corefile during a run',
    all(coredns(2), crashes('kube-system/coredns-1', 'Corefile:3'), running, off),
  ],
  ['coredns-down', 'image-not-found', 'without its image', all(coredns(2), noImage('kube-system/coredns-1'))],
  ['coredns-down', 'coredns-down', "beside another pod's missing image", all(coredns(2), noImage('shop/web-1'))],
  ['node-not-ready', 'node-not-ready', "beside a pod's missing image", all(notReady, noImage('shop/web-1'))],
  ['node-not-ready', 'image-not-found', "without the CNI's image", all(notReady, noImage('kube-system/cilium-x7k2p'))],
  ['node-not-ready', 'node-not-ready', 'beside a sysctl', all(notReady, off)],
  ['node-not-ready', 'node-not-ready', 'beside a user volume', all(notReady, volume('failed', 'I/O error'))],
  ['node-not-ready', 'node-not-ready', "beside the kubelet's closed port", all(notReady, blocked(10_250))],
  [
    'system-pod-crashes',
    'system-pod-crashes',
    'beside a failing manifest',
    all(crashes('kube-system/metrics-1'), manifest('EOF')),
  ],
  [
    'registry-unreachable',
    'registry-unreachable',
    'refused beside a DNS fault',
    all(pull(' 10.0.4.9:5000: connection refused'), noDns),
  ],
  ['registry-unreachable', 'dns-fails', 'in a lookup', all(pull(': lookup a.test: i/o timeout'), noDns)],
  ['api-server-down', 'api-server-down', "beside the scheduler's argument", all(apiDown, badFlag('kube-scheduler'))],
  ['api-server-down', 'control-plane-bad-argument', 'with its own argument', all(apiDown, badFlag('kube-apiserver'))],
])('%s is filed under %s: %s', (...[rule, expected, , change]) => {
  const causes = diagnose(evidenceWith(change));

  expect(causes.find((cause) => [cause, ...cause.consequences].some((one) => one.rule === rule))?.rule).toBe(expected);
});

test('a log line from before the last config change is no fault', () => {
  const line = log('controller-runtime', 'KernelModuleSpecController: error loading module "a"', 60_000);
  const changed = (ageMs: number) => inside('config', { changedAt: NOW - ageMs });

  expect([30_000, 90_000].map((ageMs) => causeOf('module-not-loaded', line, changed(ageMs))?.rule)).toEqual([
    undefined,
    'module-not-loaded',
  ]);
});

test('what a rule produces is a rule or a component', () => {
  const names = new Set([...COMPONENTS, ...RULES.map(({ id }) => id)]);

  expect(RULES.flatMap(({ produces = [] }) => produces).filter((name) => !names.has(name))).toEqual([]);
});

test.each([
  ['module-not-loaded', 'controller-runtime', 'KernelModuleSpecController: error loading module "a"'],
  ['name-not-in-certificate', 'kubelet', 'x509: certificate is valid for cp-1, not api.test'],
  ['tailscale-key', 'ext-tailscale', 'invalid key: API key does not exist'],
  ['disk-locked', 'controller-runtime', 'failed to acquire shared lock while probing blockdevice'],
])('%s ends when its error stops repeating, but not during a back-off', (rule, source, text) => {
  const loggedAgo = (...seconds: number[]) => causeOf(rule, ...seconds.map((age) => log(source, text, age * 1000)));

  expect(loggedAgo(55, 50, 45, 40)).toBeUndefined();
  expect(loggedAgo(20, 15, 10, 5)).toBeDefined();
  expect(loggedAgo(110, 100, 80, 40)).toBeDefined();
});

test('an address that etcd no longer lists is no cause', () => {
  const silent = inside('facts', { etcd: { kind: 'silent' } }, 'cp-2');

  expect(causeOf('etcd-peer-address', silent, log('etcd', 'dial tcp 10.0.4.5:2380', 0, 'cp-2'))).toBeUndefined();
});

test('a refusal by Pod Security ends when the workload has its pods', () => {
  const event = kube({ refusals: [], events: [{ object: 'ReplicaSet a/b-1', message: 'violates PodSecurity' }] });

  expect(causeOf('pod-security', event, kube({ unreadyWorkloads: [] }))).toBeUndefined();
  expect(causeOf('pod-security', event, kube({ unreadyWorkloads: [{ name: 'a/b' }] }))).toBeDefined();
});

test('a taint on all nodes is not filed under the fault of one', () => {
  const taints = ['cp-1', 'cp-2', 'cp-3', 'w-1'].map((name) => inside('facts.kubernetesNode', { taints: ['a'] }, name));
  const waits = pod('a/b', 'Unschedulable', '0/4 nodes are available: 4 node(s) had untolerated taint');

  expect(causeOf('pod-unschedulable', notReady, waits, ...taints)).toBeDefined();
});

test('`maxPods` is the cause of a pod that it keeps waiting', () => {
  const full = kube({
    nodes: [{ name: 'w-1', allocatable: { pods: '5' } }],
    placements: [{ node: 'w-1', pods: 5, taints: [], podRanges: ['10.244.0.0/24'], ageMs: 1e9 }],
  });

  expect(causeOf('node-takes-no-pods', full, pod('a/b', 'Unschedulable', '1 Too many pods'))).toMatchObject({
    severity: 'error',
    consequences: [{ rule: 'pod-unschedulable' }],
  });
});

test('a CNI is not missing because its DaemonSet could not be read', () => {
  const waits = all(inside('facts.kubernetesNode', { ready: false, waitsForCni: true }), kube({ workloads: [] }));

  expect(causeOf('cni-missing', waits)).toBeDefined();
  expect(causeOf('cni-missing', waits, cluster({ unreadFacts: { workloads: 'answered 500' } }))).toBeUndefined();
});

test("static pods that Talos cannot see without the kubelet's certificate are no second problem", () => {
  const check = {
    name: 'static-pods',
    stage: 'kubernetes-api',
    state: 'failed',
    message: 'no kube-apiserver',
    evidence: [],
  };
  const request = { name: 'csr-1', signer: 'kubernetes.io/kubelet-serving', node: 'cp-1' };

  const causes = diagnose(evidenceWith(cluster({ conditions: [check] }), kube({ pendingCertificates: [request] })));

  expect(causes.map(({ rule }) => rule)).toEqual(['serving-certificate-pending']);
});
