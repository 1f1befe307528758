import { expect, test } from 'vitest';
import { load, spoiled } from '../../../test/support/cluster-file.ts';

const cni = (product: string, values: string, more = ''): string =>
  spoiled(['  vip:', `  cni: { ${product}: { values: { ${values} } } }\n${more}  vip:`]);
const patch = (text: string): string => `patches: [{ ${text} }]\n`;
const DOMAIN = patch('cluster: { network: { dnsDomain: k8s.lan } }');
const feature = (name: string) => (values: string) =>
  `${spoiled()}features: { ${name}: { install: { values: { ${values} } } } }\n`;
const cilium = (values: string): string => cni('cilium', values, '  kubeProxy: false\n');

const FILES = {
  cilium,
  'cilium on Talos 1.14': (values: string) => cilium(values).replace('v1.13.9', 'v1.14.1'),
  'cilium with kube-proxy': (values: string) => cni('cilium', values),
  'cilium with another domain': (values: string) => cilium(values) + DOMAIN,
  'cilium with KubePrism at 7000': (values: string) =>
    cilium(values) + patch('machine: { features: { kubePrism: { port: 7000 } } }'),
  'cilium without KubePrism': (values: string) => cni('cilium', values, '  kubeProxy: false\n  kubePrism: false\n'),
  calico: (values: string) => cni('calico', values).replace('v1.13.9', 'v1.14.1'),
  argocd: (values: string) => `${spoiled()}gitops: { argocd: { values: { ${values} } } }\n`,
  longhorn: feature('longhorn'),
  nvidia: feature('nvidia'),
};

async function messagesOf(text: string): Promise<readonly string[]> {
  const { findings } = await load(text);
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([]);
  return findings
    .filter(({ rule, where }) => /^(addon|cilium|cni|gitops)-/.test(rule) && where !== undefined)
    .map(({ message }) => message);
}

const BPF = 'bpf: { masquerade: true, hostLegacyRouting: false }';
const NATIVE = 'routingMode: native, autoDirectNodeRoutes: true';
const ROUTED = `${NATIVE}, enableIPv4Masquerade: false`;
const DSR = 'loadBalancer: { mode: dsr }';
const GENEVE_DSR = 'loadBalancer: { mode: hybrid, dsrDispatch: geneve }';
const MAGLEV = 'loadBalancer: { algorithm: maglev }';
const NO_CONNTRACK = 'installNoConntrackIptablesRules: true';
const SKIPS = 'directRoutingSkipUnreachable: true';
const FIREWALL = 'hostFirewall: { enabled: true }';
const EGRESS = 'egressGateway: { enabled: true }';
const MONITOR = 'prometheus: { enabled: true, serviceMonitor: { enabled: true } }';
const pool = (fields: string, more = ''): string => `calicoNetwork: { ipPools: [{ ${fields} }]${more} }`;

test.each<[keyof typeof FILES, wrong: string, right: string, said: string]>([
  ['cilium', 'cilium: { debug: { enabled: true } }', 'debug: { enabled: true }', 'under `cilium` have no effect'],
  ['cilium', 'k8sServiceHost: 10.0.4.100, k8sServicePort: "6443"', 'k8sServicePort: "7445"', 'is the VIP'],
  ['cilium', 'k8sServiceHost: 10.0.4.101, k8sServicePort: 6443', 'k8sServiceHost: 127.0.0.1', 'is cp-1'],
  ['cilium', 'k8sServiceHost: lb.lan', 'k8sServiceHost: lb.lan, k8sServicePort: 443', 'is 7445'],
  ['cilium', 'k8sServiceHost: 10.96.0.1', '', 'without kube-proxy'],
  [
    'cilium',
    'k8sServiceHostRef: { name: a }',
    'k8sServiceHostRef: { name: a }, k8sServiceHost: ""',
    'cannot be combined',
  ],
  ['cilium on Talos 1.14', 'k8sServicePort: 6443', '', 'localhost:6443 on w-1'],
  ['cilium with KubePrism at 7000', '', 'k8sServicePort: 7000', 'localhost:7445'],
  ['cilium without KubePrism', '', 'k8sServiceHost: 10.0.4.100, k8sServicePort: 6443', 'cannot reach the API'],
  ['cilium with kube-proxy', 'k8sServiceHost: localhost', '', 'is required'],
  [
    'cilium',
    'securityContext: { capabilities: { ciliumAgent: [SYS_MODULE] } }',
    'securityContext: { privileged: true }',
    'SYS_MODULE',
  ],
  ['cilium', 'cni: { binPath: /home/bin }', 'cni: { binPath: /opt/cni/bin/ }', 'containerd'],
  ['cilium', BPF, 'bpf: { masquerade: true }', 'host DNS'],
  ['cilium on Talos 1.14', BPF, 'bpf: { hostLegacyRouting: false }', 'host DNS'],
  ['cilium', 'ipv6: { enabled: true }', 'ipv6: { enabled: false }', 'no IPv6 range'],
  [
    'cilium',
    'ipam: { mode: cluster-pool }',
    'ipam: { mode: cluster-pool, operator: { clusterPoolIPv4PodCIDRList: [10.42.0.0/16] } }',
    'address of cp-1',
  ],
  ['cilium', NATIVE, ROUTED, 'must contain the pod range'],
  [
    'cilium',
    `${NATIVE}, ipv4NativeRoutingCIDR: 10.42.0.0/16`,
    `${NATIVE}, ipv4NativeRoutingCIDR: 10.0.0.0/8`,
    'must contain',
  ],
  ['cilium', 'routingMode: native, enableIPv4Masquerade: false', ROUTED, 'routes to the pods'],
  ['cilium', DSR, `${DSR}, ${ROUTED}`, 'needs `routingMode: native`, or `geneve`'],
  ['cilium', `${DSR}, tunnelProtocol: geneve`, `${GENEVE_DSR}, tunnelProtocol: geneve`, 'dsrDispatch'],
  ['cilium', `${GENEVE_DSR}, ${ROUTED}`, `${GENEVE_DSR}, ${ROUTED}, tunnelProtocol: geneve`, 'tunnelProtocol'],
  ['cilium', NO_CONNTRACK, `${NO_CONNTRACK}, ${ROUTED}`, 'needs `routingMode: native`'],
  ['cilium', SKIPS, `${SKIPS}, ${ROUTED}`, 'autoDirectNodeRoutes'],
  [
    'cilium',
    `${FIREWALL}, encryption: { enabled: true }`,
    `${FIREWALL}, encryption: { enabled: true, type: wireguard }`,
    'IPsec',
  ],
  [
    'cilium',
    'ipMasqAgent: { enabled: true }, bpf: { masquerade: false }',
    'ipMasqAgent: { enabled: true }',
    'bpf.masq',
  ],
  ['cilium', `${EGRESS}, enableIPv4Masquerade: false`, EGRESS, 'enableIPv4Masquerade'],
  ['cilium', `${EGRESS}, ciliumEndpointSlice: { enabled: true }`, EGRESS, 'ciliumEndpointSlice'],
  [
    'cilium',
    'enableMasqueradeRouteSource: true, bpf: { masquerade: true }',
    'enableMasqueradeRouteSource: true',
    'bpf.masq',
  ],
  ['cilium', 'cluster: { id: 1 }', 'cluster: { id: 1, name: home }', 'cluster.name'],
  ['cilium', 'cluster: { name: Home_Lab }', 'cluster: { name: home-lab }', 'lower-case'],
  ['cilium', 'cluster: { id: 300, name: home }', 'cluster: { id: 255, name: home }', 'above 255'],
  ['cilium', 'ipv4: { enabled: false }', 'ipv4: { enabled: true }', 'ipv6.enabled'],
  ['cilium', `${MAGLEV}, maglev: { tableSize: 65536 }`, `${MAGLEV}, maglev: { tableSize: 65521 }`, '131071'],
  ['cilium', 'autoDirectNodeRoutes: true', 'autoDirectNodeRoutes: false', 'routingMode'],
  ['cilium', 'gatewayAPI: { enabled: true }, l7Proxy: false', 'gatewayAPI: { enabled: true }', 'l7Proxy'],
  ['cilium with kube-proxy', 'l2announcements: { enabled: true }', '', 'kubeProxy: false'],
  ['cilium', 'hubble: { ui: { enabled: true } }', 'hubble: { relay: { enabled: true } }', 'hubble.relay'],
  ['cilium with another domain', 'hubble: { relay: { enabled: true } }', '', 'k8s.lan'],
  [
    'cilium with another domain',
    'hubble: { peerService: { clusterDomain: a } }',
    'hubble: { peerService: { clusterDomain: k8s.lan } }',
    'domain',
  ],
  ['cilium', 'tunnel: vxlan', 'tunnelProtocol: vxlan', 'removed'],
  ['cilium', 'operator: { replicas: 5 }', 'operator: { replicas: 4 }', 'its own node'],
  ['cilium', MONITOR, 'prometheus: { serviceMonitor: { enabled: true } }', 'CRDs'],
  [
    'cilium',
    'hubble: { tls: { auto: { method: certmanager } } }',
    'hubble: { tls: { auto: { method: cronJob } } }',
    'CRDs',
  ],
  ['calico', 'installation: { variant: Calico }', 'variant: Calico', 'no effect'],
  ['calico', pool('cidr: 10.244.0.0/16'), pool('cidr: 10.244.0.0/16', ', bgp: Enabled'), 'needs BGP'],
  [
    'calico',
    pool('cidr: 10.96.0.0/16, encapsulation: VXLAN'),
    pool('cidr: 10.0.4.0/24, allowedUses: [LoadBalancer]'),
    'service range',
  ],
  ['calico', pool('cidr: "fd00::/64", encapsulation: IPIP', ', bgp: Enabled'), '', 'only IPv4'],
  ['calico', 'cni: { ipam: { type: HostLocal } }', 'cni: { ipam: { type: Calico } }', 'VXLAN'],
  ['calico', 'flexVolumePath: /usr/libexec/kubernetes', 'flexVolumePath: None', 'read-only'],
  ['argocd', 'argo-cd: { dex: { enabled: false } }', 'dex: { enabled: false }', 'no effect'],
  ['argocd', 'namespaceOverride: gitops', 'namespaceOverride: ""', 'namespace argocd'],
  ['argocd', 'crds: { install: false }', 'crds: { keep: false }', 'Application'],
  ['argocd', 'redis: { enabled: false }', 'redis: { enabled: false }, externalRedis: { host: a }', 'Redis'],
  ['longhorn', 'longhorn: { a: 1 }', 'longhornUI: { replicas: 1 }', 'no effect'],
  [
    'longhorn',
    'persistence: { defaultClassReplicaCount: 3 }',
    'persistence: { defaultClassReplicaCount: 1 }',
    'degraded',
  ],
  ['longhorn', 'csi: { kubeletRootDir: /var/lib/k0s }', 'csi: { kubeletRootDir: /var/lib/kubelet }', 'directory'],
  ['nvidia', 'driver: { enabled: true }', 'driver: { enabled: false }', 'must be false'],
])('%s: `%s` gets one warning, and `%s` none', async (file, wrong, right, said) => {
  expect(await messagesOf(FILES[file](wrong))).toEqual([expect.stringContaining(said)]);
  expect(await messagesOf(FILES[file](right))).toEqual([]);
});

test.each([
  cilium(BPF) + patch('machine: { features: { hostDNS: { forwardKubeDNSToHost: false } } }'),
  cilium(MONITOR) + patch('cluster: { extraManifests: ["https://a.lan/monitoring.coreos.com_servicemonitors.yaml"] }'),
  cni('cilium', 'kubeProxyReplacement: true') + patch('cluster: { proxy: { disabled: true } }'),
])('values get no warning if a patch provides the setting they need (%#)', async (text) => {
  expect(await messagesOf(text)).toEqual([]);
});

const NO_FORWARDING = patch('machine: { features: { hostDNS: { forwardKubeDNSToHost: false } } }');

test.each([
  ['bandwidthManager.bbr', 'bandwidthManager: { enabled: true, bbr: true }, bpf: { masquerade: true }'],
  ['enableIPv4BIGTCP', 'enableIPv4BIGTCP: true, bpf: { masquerade: true }'],
  ['enableIPv6BIGTCP', 'enableIPv6BIGTCP: true, bpf: { masquerade: true }'],
  ['bpf.datapathMode', 'bpf: { datapathMode: netkit, masquerade: true }'],
  ['bpf.datapathMode', 'bpf: { datapathMode: netkit-l2, masquerade: true }'],
])('`%s` asks for DNS forwarding to be off, and excludes legacy host routing: %s', async (name, values) => {
  const routing = (isLegacy: boolean) => cilium(values.replace('masquerade', `hostLegacyRouting: ${isLegacy}, $&`));

  for (const text of [cilium(values), routing(false)]) {
    expect((await load(text)).findings.filter(({ rule }) => rule === 'addon-values')).toMatchObject([
      { message: expect.stringContaining(name), hint: expect.stringMatching(/^Set .*forwardKubeDNSToHost: false/) },
    ]);
    expect(await messagesOf(text + NO_FORWARDING)).toEqual([]);
  }

  expect(await messagesOf(routing(true))).toEqual([expect.stringMatching(`${name}.*agents do not start`)]);
});

test('the Flux check uses the cluster domain that a patch sets', async () => {
  expect(await messagesOf(`${spoiled()}gitops: { flux: {} }\n${DOMAIN}`)).toEqual([expect.stringContaining('k8s.lan')]);
});

test('a Flux revision must be a branch', async () => {
  const text = (revision: string) =>
    `${spoiled()}gitops: { flux: { repo: "https://a.lan/b", revision: ${revision} } }\n`;

  expect(await messagesOf(text('HEAD'))).toEqual([expect.stringContaining('branch')]);
  expect(await messagesOf(text('v2'))).toEqual([]);
});
