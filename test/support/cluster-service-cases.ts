/** For each rule of src/health/rules/cluster-services.ts: evidence on which it fires, then close cases on which it is quiet. */
import { all, cluster, facts, inside, kube, log, node, NOW, port, problem, type Change } from './doctor-evidence.ts';

const HOUR = 3_600_000;
const each = <T>(make: (value: T) => Change, ...values: readonly T[]): readonly Change[] =>
  values.map((value) => make(value));
const settled = (part: object): Change => kube({ settledMs: HOUR, ...part });
const running = (...names: readonly string[]) => ({ workloads: names.map((name) => ({ name, desired: 4, ready: 4 })) });
const missing = (manifest: string): Change => cluster({ missingObjects: [{ manifest, object: 'DaemonSet a/b' }] });
const agent = (product: string): Change => cluster({ networkAgents: [{ product, object: `DaemonSet x/${product}` }] });
const proxyOff = all(
  inside('config', { hasKubeProxy: false }, 'cp-1'),
  facts({ config: { differences: [{ document: 'KubeProxyConfig', path: 'enabled', change: 'removed' }] } }, 'cp-1'),
  cluster({ conditions: [{ name: 'kube-proxy', state: 'skipped', message: '', evidence: [] }] }),
  kube(running('kube-flannel')),
  agent('flannel'),
);
const kubeletStops = facts({ services: [{ id: 'kubelet', state: 'Stopping' }] });
const notReady = inside('facts.kubernetesNode', { ready: false });
const DNS_PORT = { port: '53/UDP', target: '53', isDeclared: true };
const service = (name: string, part: object = {}): Change =>
  settled({
    services: [
      {
        name,
        clusterIps: ['10.96.0.10'],
        selector: 'a=b',
        ready: [],
        podNodes: [],
        isStarting: false,
        ports: [DNS_PORT],
        ...part,
      },
    ],
  });
const READY = { ready: ['10.244.0.2'] };
const lease = (name: string): readonly Change[] =>
  each(
    ([ageMs, settledMs]) => kube({ settledMs, leases: [{ name, holder: 'x', ageMs }] }),
    [30_000, HOUR],
    [10_000, HOUR],
    [30_000, 5_000],
  );
const logs = (...lines: readonly (readonly [number, string])[]): Change =>
  settled({
    podLogs: [
      {
        pod: 'kube-system/coredns-1',
        node: 'w-1',
        lines: lines.map(([ageS, text]) => ({ at: NOW - ageS * 1_000, text })),
      },
    ],
  });
/** The ages in seconds of an error that goes on, of one that has ended, of one burst, and of a rare one. */
const SERIES = [
  [85, 65, 45, 25, 5],
  [380, 360, 340, 320, 300],
  [6, 6, 5, 5, 5, 5],
  [200, 5],
];
const lostQueries = (resolver: string, ...ages: readonly number[]): readonly (readonly [number, string])[] =>
  ages.map((ageS) => [
    ageS,
    `[ERROR] plugin/errors: 2 a.example. A: read udp 10.244.0.5:4711->${resolver}:53: i/o timeout`,
  ]);
const taintAll: Change = ({ nodes }) => {
  for (const { facts } of nodes) facts.kubernetesNode.taints = ['node-role.kubernetes.io/control-plane'];
};
const repelledPod = kube({
  pods: [{ name: 'app/web', reason: 'Unschedulable', messages: ['3 node(s) had untolerated taint(s)'] }],
});
const placed = (part: object = {}): Change =>
  kube({
    placements: ['cp-1', 'w-1'].map((name, index) => ({
      node: name,
      ageMs: HOUR,
      podRanges: [`10.244.${index}.0/24`],
      taints: [],
      daemonSets: [],
      ...part,
    })),
  });
const routed = (name: string, index: number, gateway: string): Change =>
  node({ routes: [{ destination: `10.244.${index}.0/24`, gateway }] }, name);
const macs = all(...['cp-1', 'cp-2'].map((name) => node({ links: [{ names: ['eno1'], mac: `mac-${name}` }] }, name)));
const probed = (fires: string, quiet: string): readonly Change[] =>
  each((test) => cluster({ probe: [{ kind: 'tested', node: 'w-1', peers: ['cp-1'], failed: [test] }] }), fires, quiet);
const peer = (state: string, name = 'cp-1') => ({ name, state, endpoint: '' });
const RELOAD = '[ERROR] plugin/reload: Corefile changed but reload failed';
const WATCH = 'Failed to watch *v1.Service: Unauthorized';
const ceph = (isOutage: boolean): Change =>
  kube({
    storage: { troubles: [{ gate: 'ceph', namespace: 'a', name: 'b', text: 'it is ill', quotes: [], isOutage }] },
  });
const longhornDisk = (part: object): Change => {
  const disk = { node: 'w-1', path: '/var/mnt/longhorn', name: 'one', namespace: 'a', spec: {}, replicas: [], ...part };
  return kube({ storage: { troubles: [], longhorn: { disks: [disk], volumes: [] } } });
};
const notReadyFor = (reason: string) => ({ notReady: { reason, message: reason } });

export const CLUSTER_SERVICE_CASES: Readonly<Record<string, readonly Change[]>> = {
  'manifest-object-missing': [
    all(missing('10-kube-proxy'), agent('Cilium'), kube(running('cilium'))),
    all(missing('10-kube-proxy'), agent('Cilium'), kube({ ...running('cilium'), ciliumReplacesKubeProxy: true })),
    all(missing('10-kube-proxy'), agent('kube-router')),
    all(missing('05-flannel'), agent('Calico')),
  ],
  'no-service-proxy': [
    proxyOff,
    all(proxyOff, agent('kube-router')),
    all(proxyOff, agent('Cilium'), kube({ ...running('cilium'), ciliumReplacesKubeProxy: true })),
    all(proxyOff, kube(running('own-kube-proxy'))),
    all(proxyOff, cluster({ unreadFacts: { networkAgents: 'answered 500' } })),
    all(proxyOff, facts({ config: { differences: [] } }, 'cp-1')),
    all(proxyOff, inside('config', { hasKubeProxy: true }, 'cp-1')),
  ],
  'permission-missing': each((denials) => kube({ denials }), ['x may not list nodes'], []),
  'controller-idle': lease('kube-system/kube-scheduler'),
  'controller-disabled': each(
    (name) => kube({ disabledControllers: [name] }),
    'replicaset-controller',
    'node-ipam-controller',
  ),
  'webhook-down': each(
    (made) =>
      all(
        made,
        kube({ webhooks: [{ name: 'a.test', configuration: 'ValidatingWebhookConfiguration a', service: 'a/b' }] }),
      ),
    service('a/b'),
    service('a/b', READY),
    service('a/b', { isStarting: true }),
    service('a/b', { isExternal: true }),
    cluster({ unreadFacts: { services: 'answered 500' } }),
  ),
  'pods-refused': each(
    ([by, message]) => kube({ refusals: [{ object: 'Deployment a/b', by, message }] }),
    ['dry-run', 'exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=0'],
    ['dry-run', 'exceeded quota: q, requested: pods=1, used: pods=10, limited: pods=10'],
    ['sample', 'admission webhook "a" denied the request'],
  ),
  'api-service-down': each(
    (made) =>
      all(
        made,
        kube({
          unavailableApis: [{ name: 'v1.a.test', service: 'a/b', reason: 'MissingEndpoints', message: '', since: NOW }],
        }),
      ),
    cluster({ at: NOW + HOUR }),
    all(),
    service('a/b', { isStarting: true }),
  ),
  'deletion-stuck': each(
    (overdueMs) => kube({ deletions: [{ object: 'Namespace a', why: 'x', overdueMs }] }),
    HOUR,
    5_000,
  ),
  'dns-service-broken': each<object>(
    (part) => service('kube-system/kube-dns', part),
    { ...READY, ports: [{ ...DNS_PORT, isDeclared: false }] },
    READY,
    { isStarting: true },
  ),
  'service-without-endpoints': each<object>((part) => service('kube-system/a', part), {}, READY, { clusterIps: [] }),
  'api-advertised-wrongly': each(
    (ready) => service('default/kubernetes', { ready }),
    ['10.0.4.99'],
    ['10.0.4.11'],
    ['10.0.4.11', '10.0.4.12', '10.0.4.13', '10.0.4.14'],
  ),
  'pod-dns-mismatch': each(
    (ip) => all(service('kube-system/kube-dns'), node({ podDns: { servers: [ip] } })),
    '10.96.0.99',
    '10.96.0.10',
    '169.254.20.10',
  ),
  'dns-policy-blocks': each((dnsPolicies) => kube({ dnsPolicies }), ['kube-system/deny'], []),
  'network-policies-ignored': each((ignoredPolicies) => kube({ ignoredPolicies }), ['shop/closed'], []),
  'corefile-invalid': [logs([600, RELOAD]), logs([600, RELOAD], [60, '[INFO] Reloading complete'])],
  'system-pod-errors': [
    logs([30, WATCH], [5, WATCH]),
    logs([5, WATCH], [5, WATCH]),
    logs([300, WATCH], [200, WATCH]),
    all(logs([30, WATCH], [5, WATCH]), kube({ settledMs: 20_000 })),
  ],
  'nic-hangs': each(
    (ageMs) => log('kernel', 'e1000e 0000:00:1f.6 eno1: Detected Hardware Unit Hang:', ageMs),
    HOUR,
    48 * HOUR,
  ),
  'kernel-repeats-error': SERIES.map((ages) =>
    all(...ages.map((ageS) => log('kernel', `kern:     err: [T]: EDAC MC0: 1 UE on page ${ageS}`, ageS * 1_000))),
  ),
  'pod-repeats-error': SERIES.map((ages) => {
    const lines = ages.map((ageS) => ({ at: NOW - ageS * 1_000, text: `level=error msg="map ${ageS} is full"` }));
    return settled({ podErrors: [{ pod: 'kube-system/cilium-x7k2p', node: 'w-1', lines }] });
  }),
  'dns-forward-fails': [
    logs(...lostQueries('10.0.4.53', 92, 92, 90)),
    logs(...lostQueries('10.0.4.53', 5, 5)),
    logs(...lostQueries('10.0.4.53', 902, 902, 900)),
    logs(...lostQueries('10.0.4.1', 92, 92, 90)),
    logs(...lostQueries('169.254.116.108', 92, 92, 90)),
    logs(...lostQueries('10.0.4.53', 92, 92, 90), [60, '[INFO] Reloading complete']),
  ],
  'cni-config-left-over': each(
    ([product = '', file]) =>
      all(agent(product), node({ cniConfigs: ['/etc/cni/net.d/10-flannel.conflist', `/etc/cni/net.d/${file}`] })),
    ['flannel', '05-cilium.conflist'],
    ['cilium', '05-cilium.conflist'],
    ['flannel', '05-cilium.conflist.bak'],
    ['flannel', '00-multus.conf'],
    ['flannel', '20-calico.conflist'],
  ),
  'system-pod-unauthorized': each(
    (agesS) => {
      const lines = agesS.map((ageS) => ({ at: NOW - ageS * 1_000, text: 'failed to list *v1.Service: Unauthorized' }));
      return node({ refusedPods: [{ pod: 'kube-system/kube-proxy-1', lines }] });
    },
    [70, 20],
    [12, 5],
    [200, 150],
    [3_600, 5],
  ),
  'no-cluster-dns': each((whyNoDns) => kube({ whyNoDns }), 'no DNS server is installed', undefined),
  'all-nodes-tainted': [all(taintAll, repelledPod), taintAll, repelledPod],
  'agent-skips-nodes': each(
    (names) => kube({ workloads: names.map((name) => ({ name, desired: 2 })) }),
    ['kube-proxy'],
    ['kube-flannel', 'cilium'],
  ),
  'pod-stuck': each<object>(
    (part) =>
      kube({
        pods: [
          { name: 'kube-system/a', reason: 'Running', messages: ['Readiness probe failed'], unreadyMs: HOUR, ...part },
        ],
      }),
    {},
    { unreadyMs: 5_000 },
    { name: 'shop/web' },
    { reason: 'ContainerCreating', messages: ['failed to sync configmap cache'] },
  ),
  'kubelet-unreachable': each((name) => kube({ kubeletErrors: [{ node: name, error: 'EOF' }] }), 'w-1', 'virtual'),
  'kubelet-hangs': [
    all(kubeletStops, notReady),
    kubeletStops,
    notReady,
    all(kubeletStops, notReady, inside('facts.stage', { stage: 'rebooting' })),
  ],
  'kubelet-silent': lease('kube-node-lease/w-1'),
  'node-takes-no-pods': each<object>(
    placed,
    { podRanges: [] },
    { podRanges: [], ageMs: 1_000 },
    { taints: ['nvidia.com/gpu'] },
  ),
  'address-taken': each<object>(
    (neighbours) => all(macs, node({ neighbours })),
    { '10.0.4.100': 'other' },
    { '10.0.4.100': 'mac-cp-1' },
    { '10.0.4.100': 'mac-cp-2' },
    { '10.0.4.11': 'stale' },
    { '10.0.4.100': 'router', '10.0.4.12': 'router' },
  ),
  'packet-loss': each<object>(
    (part) => node({ losses: [{ peer: '10.0.4.11', setbacks: 6, ...part }] }),
    {},
    { setbacks: 1 },
    { peer: '192.0.2.1' },
  ),
  'kubespan-peer-down': each(
    (kubeSpanPeers) => node({ kubeSpanPeers }),
    [peer('down')],
    [peer('unknown')],
    [peer('down', 'removed')],
    [peer('down'), peer('up')],
  ),
  'kubespan-former-peer': each(
    (kubeSpanPeers) => node({ kubeSpanPeers }),
    [peer('down'), { ...peer('up'), isUnrouted: true }],
    [{ ...peer('down'), isUnrouted: true }, peer('up')],
    [{ ...peer('up'), isUnrouted: true }],
  ),
  'kubespan-peer-missing': each(
    (kubeSpanPeers) => all(node({ kubeSpanPeers }), node({ kubeSpanPeers: [peer('up', 'w-1')] }, 'cp-1')),
    [],
    [peer('up')],
    [{ ...peer('unknown'), endpoint: '10.0.4.11:51820' }],
  ),
  'route-discards': each((route) => node({ blackholes: [route] }), '10.0.4.11/32', '10.0.0.0/8'),
  'pod-route-missing': [
    ...each(
      (gateway) => all(placed(), routed('cp-1', 1, '10.0.4.21'), routed('w-1', 0, gateway)),
      '10.0.4.1',
      '10.0.4.11',
      '10.244.0.0',
    ),
    placed(),
  ],
  'pod-range-changed': each(
    (address) => all(placed(), node({ addresses: [{ linkName: 'cni0', address }] })),
    '10.244.7.1/24',
    '10.244.1.1/24',
  ),
  'forwarding-off': each(
    (name) => all(kube(running(name)), node({ sysctls: { 'net.bridge.bridge-nf-call-iptables': 0 } })),
    'kube-flannel',
    'cilium',
  ),
  'conntrack-full': each(
    (max) => node({ sysctls: { 'net.netfilter.nf_conntrack_count': 999, 'net.netfilter.nf_conntrack_max': max } }),
    1_000,
    2_000,
    0,
  ),
  'pod-mtu-too-large': each(
    (mtu) =>
      node({
        links: [
          { names: ['eno1'], mtu: 1400 },
          { names: ['cni0'], mtu: 1500 },
          { names: ['flannel.1'], mtu },
        ],
      }),
    1450,
    1350,
  ),
  'disk-errors': each(
    (error) =>
      all(
        facts({ volumes: [{ id: 'EPHEMERAL', phase: 'ready', disk: '/dev/sda' }] }),
        problem('crash', `kubelet keeps crashing: ${error}`, 'kubelet'),
      ),
    'input/output error',
    'permission denied',
  ),
  'pods-on-dead-node': each((heldPods) => kube({ heldPods }), [{ node: 'w-1', name: 'a/b-0' }], []),
  'node-out-of-service': [kube({ outOfService: ['w-1'] }), all(kube({ outOfService: ['w-1'] }), port('no-host'))],
  'storage-unavailable': each(ceph, true, false),
  'storage-degraded': each(ceph, false, true),
  'longhorn-disk-broken': each(longhornDisk, notReadyFor('DiskFilesystemChanged'), notReadyFor('NodeNotReady')),
  'longhorn-disk-full': each<object>(longhornDisk, { whyFull: 'no room' }, {}),
  'longhorn-node-gone': each<object>(longhornDisk, { isNodeGone: true }, notReadyFor('NodeNotReady')),
  'pod-traffic-fails': probed('pod:cp-1', 'large:cp-1'),
  'pod-transfers-stall': probed('large:cp-1', 'pod:cp-1'),
  'service-traffic-fails': probed('service', 'dns'),
  'pods-not-managed': probed('schedule', 'dns'),
  'pod-dns-fails': probed('dns', 'upstream'),
  'upstream-dns-fails': probed('upstream', 'dns'),
  'service-name-wrong': probed('address', 'dns'),
  'probe-not-run': each(
    (kind) => cluster({ probe: [{ kind, node: 'w-1', why: 'ErrImagePull' }] }),
    'untested',
    'tested',
  ),
};
