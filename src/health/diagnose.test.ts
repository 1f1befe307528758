import { describe, expect, test, onTestFinished, vi } from 'vitest';
import {
  all,
  cluster,
  evidenceWith,
  facts,
  inside,
  log,
  node,
  planes,
  pod,
  port,
  problem,
  NOW,
  volume,
  type Change,
} from '../../test/support/doctor-evidence.ts';
import { diagnose, explain } from './diagnose.ts';
import { RULES } from './rules/all.ts';

const outline = (...changes: readonly Change[]) =>
  diagnose(evidenceWith(...changes)).map((cause) =>
    [cause, ...cause.consequences].map(({ rule, nodes }) => [rule, ...nodes].join(' ')),
  );
const notReady = inside('facts.kubernetesNode', { ready: false });
const noDns = (name = 'w-1') => node({ dnsError: 'server misbehaving' }, name);

test('a chain of consequences is grouped under its root cause', () => {
  const pull = problem('pull', 'a.test/b cannot be pulled: failed to do request: lookup a.test: i/o timeout');

  expect(outline(node({ silentNeighbours: ['10.0.4.1'] }), noDns(), pull, notReady)).toEqual([
    ['gateway-unreachable w-1', 'dns-fails w-1', 'registry-unreachable w-1', 'node-not-ready w-1'],
  ]);
});

test('the remedy for a dead machine is a restore if it was the only control plane', () => {
  const onePlane: Change = (evidence) => evidence.nodes.splice(1, 2);
  const remedy = (...changes: readonly Change[]) =>
    diagnose(evidenceWith(...changes)).find(({ rule }) => rule === 'node-down')?.remedy;

  expect(remedy(onePlane, port('no-host', 'cp-1'))).toContain('ichor restore');
  expect(remedy(onePlane, port('no-host', 'cp-1'), port('no-host', 'w-1'))).toContain('ichor restore');
  expect(remedy(onePlane, port('no-host', 'w-1'))).toContain('To replace a dead machine');
  expect(remedy(port('no-host', 'cp-1'))).toContain('To replace a dead machine');
});

test('on macOS, a silent cluster gets the hint at the Local Network permission beside its remedy', () => {
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
  onTestFinished(() => platform.mockRestore());

  const causes = diagnose(evidenceWith((evidence) => evidence.nodes.splice(1), port('no-host', 'cp-1')));

  expect(causes.find(({ rule }) => rule === 'node-down')).toMatchObject({
    summary: expect.stringContaining('Local Network'),
    remedy: expect.stringContaining('ichor restore'),
  });
});

test('a fault on one node does not explain a fault on another, and causes are listed in boot order', () => {
  expect(outline(notReady, noDns('cp-2'))).toEqual([['dns-fails cp-2'], ['node-not-ready w-1']]);
});

test('two faults on one node are reported separately if neither causes the other', () => {
  const crash = problem('crash', 'kubelet keeps crashing: failed to parse kubelet flag', 'kubelet');

  expect(outline(crash, noDns())).toEqual([['dns-fails w-1'], ['kubelet-bad-setting w-1']]);
});

test('the same fault on several nodes is one cause', () => {
  expect(outline(planes(noDns))).toEqual([['dns-fails cp-1 cp-2 cp-3']]);
});

test('powered-off control planes explain the lost quorum and the unreachable API server', () => {
  const alone = all(facts({ etcd: { kind: 'silent' } }, 'cp-1'), problem('etcd-majority', '', 'etcd', 'cp-1'));
  const noApi = cluster({ kubernetes: undefined, whyNoKubernetes: 'no answer' });

  expect(outline(port('no-host', 'cp-2'), port('no-host', 'cp-3'), alone, noApi)).toEqual([
    ['node-down cp-2 cp-3', 'etcd-no-quorum', 'api-server-down'],
  ]);
});

test('pods on a node that is down are not reported as separate faults', () => {
  expect(outline(port('no-host'), pod('kube-system/kube-flannel-x7k2p', 'Running'))).toEqual([['node-down w-1']]);
});

test('warnings are listed after errors, and are never the cause of an error', () => {
  expect(outline(inside('memory', { availableBytes: 1 }), notReady, pod('a/b', 'OOMKilled'))).toEqual([
    ['node-not-ready w-1'],
    ['out-of-memory w-1'],
    ['memory-low w-1'],
  ]);
});

test('a pod that a taint keeps pending is reported with that taint', () => {
  const pending = pod('a/b', 'Unschedulable', '0/4 nodes are available: 4 node(s) had untolerated taint(s)');

  const [cause] = diagnose(evidenceWith(pending, inside('facts.kubernetesNode', { taints: ['repair'] })));

  expect(cause?.evidence).toContain('w-1 has the taint repair');
});

describe('during a boot or a run', () => {
  const booting = (upMs: number) => facts({ stage: { stage: 'booting', unmet: [] }, starts: { apid: NOW - upMs } });
  const run = (nodes: unknown) => cluster({ run: { holder: 'apply', nodes } });
  const cordoned = (cordonedBy?: string) => inside('facts.kubernetesNode', { schedulable: false, cordonedBy });
  const leftByTalos = inside('facts.kubernetesNode', { schedulable: false, isCordonedByTalos: true });
  const socket = (local: string) =>
    node(
      {
        stuckConnections: [
          { local, peer: '10.0.4.11', port: 54_646, isOpen: true, unsentBytes: 111_660, retransmits: 6 },
        ],
      },
      'cp-2',
    );

  test.each<readonly [string, Change, Change, string]>([
    ['a Node that is not Ready', all(notReady, booting(60_000)), all(notReady, booting(3_600_000)), 'node-not-ready'],
    ['a cordon', all(run(['w-1']), cordoned('apply')), all(run('any'), cordoned()), 'node-cordoned'],
    ['the cordon of a shutdown', all(run('any'), leftByTalos), leftByTalos, 'node-cordoned'],
    ['a node that is down', all(run(['w-1']), port('no-host')), all(run('any'), port('no-host')), 'node-down'],
    ['a dead socket', socket('10.0.4.100'), socket('10.0.4.12'), 'mtu-too-large'],
    [
      'a failed volume',
      facts({ volumes: [{ id: 'STATE', phase: 'failed', error: 'no such attribute(s): system_disk' }] }),
      volume('failed', 'I/O error'),
      'volume-fails',
    ],
    ['a booting node', booting(60_000), all(booting(60_000), run('any'), noDns()), 'dns-fails'],
  ])('%s is an error unless the boot or run explains it', (_, normal, faulty, rule) => {
    const errors = (change: Change) =>
      diagnose(evidenceWith(change)).flatMap((one) => (one.severity === 'error' ? one.rule : []));

    expect(errors(normal)).toEqual([]);
    expect(errors(faulty)).toEqual([rule]);
  });
});

/** For each rule that only explains error messages: a message that matches, and a similar message that must not. */
const MESSAGES: Readonly<Record<string, readonly string[]>> = {
  'metrics-unavailable': [
    'error: Metrics API not available',
    'x509: cannot validate certificate for 10.0.4.9 because it has no IP SANs',
  ],
  'proxy-between-nodes': [
    'failed to sign API server CSR: failed to do connect handshake',
    'failed to sign API server CSR: i/o timeout',
  ],
  'talosconfig-mismatch': [
    'authentication handshake failed: x509: certificate signed by unknown authority',
    'x509: certificate signed by unknown authority',
  ],
  'talosconfig-missing': ['failed to determine endpoints', 'failed to determine the version'],
  'kubeconfig-missing': [
    'Kubernetes cluster unreachable: localhost:8080',
    'Kubernetes cluster unreachable: i/o timeout',
  ],
  'talos-version-unsupported': ['unsupported Talos version', 'unsupported version'],
  'image-damaged': ['exec /usr/local/bin/kubelet: exec format error', 'zsh: exec format error: talosctl'],
  'json-patch-refused': ['JSON6902 patches are not supported for multi-document', 'error patching configs'],
  'install-disk-unset': [
    'either install disk or diskSelector should be defined',
    'specified install disk does not exist',
  ],
  'kernel-arguments-conflict': [
    "install.extraKernelArgs and install.grubUseUKICmdline can't be used together",
    "a and b can't be used together",
  ],
  'file-outside-var': ['create operation not allowed outside of /var', 'operation not allowed'],
  'etcd-blocks-upgrade': ['all members must be healthy to perform an upgrade', 'etcd is not healthy'],
  'etcd-clocks-differ': ['the clock difference against peer', 'lost the connection with peer'],
  'taint-refused': ['is not allowed to modify taints', 'is not allowed to modify labels'],
  'host-path-read-only': [
    'failed to generate spec: failed to mkdir: read-only file system',
    'mkdir /data: read-only file system',
  ],
  'flannel-not-started': ['flannel: subnet.env: no such file', 'open .env: no such file'],
  'claim-unbound': ['unbound immediate PersistentVolumeClaims', '0/3 nodes are available'],
  'git-login-refused': ['unable to clone: authentication required', 'authentication required'],
  'git-host-key': ['knownhosts: key mismatch', 'ssh: handshake failed: EOF'],
  'flux-cannot-decrypt': ['cannot get sops data key', 'cannot get key'],
  'kind-unknown': ['no matches for kind', 'no matches for Id'],
  'flux-path-missing': ['kustomization path not found', 'path not found'],
  'flux-substitution-fails': ['post build failed: variable substitution failed', 'kustomize build failed'],
  'field-unknown': ['field not declared in schema', 'field is required'],
  'field-immutable': ['updates to statefulset spec for fields other than', 'field is required'],
  'helm-release-pending': [
    'another operation (install/upgrade/rollback) is in progress',
    'another operation is in progress',
  ],
  'helm-never-deployed': ['has no deployed releases', 'release: not found'],
  'helm-release-too-large': ['sh.helm.release: data: Too long', 'metadata.annotations: Too long'],
  'helm-value-missing': ['.Values: nil pointer evaluating', 'nil pointer dereference'],
  'etcd-data-lost': ['member 1a has already been bootstrapped', 'the cluster has already been bootstrapped'],
  'etcd-request-too-large': ['etcdserver: request is too large', 'etcdserver: request timed out'],
  'etcd-learner-refuses': ['rpc not supported for learner', 'too many learner members in cluster'],
  'chart-moved-to-oci': ['chart: unsupported protocol scheme "oci"', 'chart: unsupported protocol scheme ""'],
  'flux-artifact-missing': ['artifact digest: MANIFEST_UNKNOWN', 'artifact digest: UNAUTHORIZED'],
  'helm-object-unowned': ['cannot be imported into the current release', 'cannot re-use a name that is still in use'],
  'cpu-too-old': ['Fatal glibc error: CPU does not support x86-64-v2', 'CPU does not support AVX'],
  'client-certificate-usage': [
    'x509: certificate specifies an incompatible key usage',
    'x509: unhandled critical extension',
  ],
  'insecure-refused': [
    'error reading server preface: remote error: tls: certificate required',
    'remote error: tls: handshake failure',
  ],
  'role-too-weak': [
    'rpc error: code = PermissionDenied desc = not authorized',
    'code = PermissionDenied desc = no request forwarding',
  ],
  'kubeconfig-expired': ['error: You must be logged in to the server (Unauthorized)', 'Error from server (Forbidden)'],
  'bootstrap-too-early': ['code = FailedPrecondition desc = bootstrap is not available yet', 'time is not in sync yet'],
  'etcd-only-member': ['cannot forfeit leadership, only one member', 'cannot forfeit leadership: timeout'],
  'snapshot-without-hash': ['snapshot missing hash but --skip-hash-check=false', 'expected sha256 [1], got [2]'],
  'kubernetes-version-refused': [
    'unsupported upgrade path 1.33->1.35 (from "1.33.4" to "1.35.0")',
    'unsupported protocol scheme',
  ],
  'extension-not-available': [
    'official extension "siderolabs/x" is not available for Talos version v1.13.9',
    'version v9 is not available',
  ],
  'schematic-unknown': ['schematic ID "abc" not found', 'overlay "abc" not found'],
  'boot-partition-full': [
    'write /boot/EFI/EFI/Linux/Talos-v1.13.9.efi: no space left on device',
    'write /var/log: no space left on device',
  ],
  'bootloader-not-found': ['multiple EFI partitions found on install disk "/dev/sda"', 'found bootloader sd-boot'],
  'upgrade-in-progress': [
    'failed to acquire upgrade mutex: context deadline exceeded',
    'another apply configuration is already in progress',
  ],
  'upgrade-too-far': [
    'host version 1.9.0 is too old to upgrade to Talos 1.13.9',
    'version of Kubernetes 1.20.0 is too old to be used with Talos 1.13.9',
  ],
  'config-download-fails': [
    'failed to download config from "http://10.0.4.2/c": 404',
    'fetching machine config from: "http://10.0.4.2/c"',
  ],
  'config-unknown-keys': ['unknown keys found during decoding:', 'unknown flag: --keys'],
  'config-busy': [
    'another apply configuration is already in progress',
    'another installation/upgrade is already in progress',
  ],
  'config-is-a-patch': [
    "the applied machine configuration doesn't contain v1alpha1 config",
    'is already set in v1alpha1 config',
  ],
  'config-set-twice': ['static hostname is already set in v1alpha1 config', "doesn't contain v1alpha1 config"],
  'volume-in-use': ['blockdevice "sdb1" is in use by volume "u-data"', 'address already in use'],
  'proxmox-content-type': ["storage 'local' does not support content-type 'import'", "storage 'local' does not exist"],
  'proxmox-root-only': ["only root can set 'args' config", 'Permission check failed'],
};

describe.each(RULES.filter(({ find }) => find === undefined))('the rule $id', ({ id }) => {
  const [message = '', other = ''] = MESSAGES[id] ?? [];

  test('explains its message', () => expect(explain(message).map((rule) => rule.id)).toContain(id));
  test('does not match a similar message', () => expect(explain(other).map((rule) => rule.id)).not.toContain(id));
});

test('the specific rule for a message is listed before the general rule', () => {
  const message = 'failed to pull image "a.test/b": 429 Too Many Requests';

  expect(explain(message).map(({ id }) => id)).toEqual(['registry-rate-limit', 'image-pull-fails']);
});

const starting = (name: string) =>
  facts({ stage: { stage: 'booting', unmet: [] }, starts: { apid: NOW - 60_000 } }, name);
const withoutApi = all(planes(starting), cluster({ kubernetes: undefined, whyNoKubernetes: 'ECONNREFUSED' }));

test.each<[string, Change, boolean]>([
  ['after a power cut', cluster({}), true],
  ['while a run disrupts a worker', cluster({ run: { holder: 'apply', nodes: ['w-1'] } }), true],
  ['while a run disrupts a control plane', cluster({ run: { holder: 'apply', nodes: ['cp-1'] } }), false],
])('a Kubernetes API that is down %s is an error: %s', (_, change, isError) => {
  const causes = diagnose(evidenceWith(withoutApi, change));

  expect(causes.some(({ severity }) => severity === 'error')).toBe(isError);
});

test('a kubelet without an address outranks the boot, and explains the missing API', () => {
  const noAddress = planes((name) =>
    all(log('controller-runtime', 'WARN no suitable node IP found', 30_000, name), node({ lacksNodeIp: true }, name)),
  );

  expect(outline(withoutApi, noAddress)[0]).toEqual(['kubelet-without-address cp-1 cp-2 cp-3', 'api-server-down']);
});

test.each([
  ['Unable to register node with API server', 'node-starting'],
  ['"Error updating node status, will retry","err":"nodes \\"w-1\\" not found"', 'node-not-registered'],
])('a booting node without a Node, whose kubelet logs %s, has the cause %s', (line, rule) => {
  const [cause] = diagnose(evidenceWith(starting('w-1'), facts({ kubernetesNode: null }), log('kubelet', line)));

  expect(cause?.rule).toBe(rule);
});

test("Talos' own cordon is normal while the node boots", () => {
  const booting = facts({ stage: { stage: 'booting', unmet: [] }, starts: { apid: NOW - 60_000 } });

  expect(outline(booting, inside('facts.kubernetesNode', { schedulable: false }))).toEqual([
    ['node-starting w-1', 'node-cordoned w-1'],
  ]);
});

test.each([
  { nodes: ['w-1'], expected: [['label-refused w-1']] },
  { nodes: ['w-1', 'cp-1'], expected: [['label-refused w-1'], ['check-waits']] },
])('a refused label stands only for the missing labels of its node: $nodes', ({ nodes, expected }) => {
  const check = { name: 'node-edited', title: 'labels', state: 'waiting', message: 'a', evidence: [], nodes };

  expect(outline(problem('label', 'refused'), cluster({ conditions: [check] }))).toEqual(expected);
});

test('two members are a consequence of the fault that keeps the third out', () => {
  const two = planes((name) =>
    inside('facts.etcd', { members: ['cp-1', 'cp-2'].map((hostname) => ({ hostname, peerUrls: [] })) }, name),
  );
  const removed = cluster({ findings: [{ rule: 'etcd-member-removed', node: 'cp-3', message: 'a' }] });

  expect(outline(two, removed)).toContainEqual(['etcd-old-data cp-3', 'etcd-two-members']);
});

test.each([
  [5, 'disk is full'],
  [80, "below the kubelet's threshold"],
])('DiskPressure with %i of 100 bytes free is reported as "%s"', (availableBytes, words) => {
  const disk = node({ mounts: [{ mountedOn: '/var', sizeBytes: 100, availableBytes }] });

  const [cause] = diagnose(evidenceWith(disk, inside('facts.kubernetesNode', { hasDiskPressure: true })));

  expect(cause?.message).toContain(words);
});

test.each([true, false])('a booting member may be blocked only behind a firewall: %s', (hasFirewall) => {
  const etcd = { kind: 'silent', service: 'Running', why: 'no answer' };
  const evidence = evidenceWith(
    facts({ stage: { stage: 'booting', unmet: [] }, starts: { apid: NOW - 60_000 }, etcd }, 'cp-3'),
    inside('facts.kubernetesNode', { schedulable: false }, 'cp-3'),
    inside('config', { hasFirewall }, 'cp-1'),
    cluster({ sources: ['observation'] }),
  );

  const cause = diagnose(evidence).find(({ rule }) => rule === 'node-starting');

  expect(cause?.remedy.includes('port 2380')).toBe(hasFirewall);
});
