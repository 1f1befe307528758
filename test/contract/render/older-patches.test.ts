/** Patches for Talos 1.13 stay in a file that is raised to 1.14: every older field, alone and beside the others. */
import { expect, test } from 'vitest';
import { generateBundle } from '../../../src/secrets/bundle.ts';
import { systemRandom } from '../../../src/base/system.ts';
import { renderAll } from '../../../src/observe/machine-config/render-nodes.ts';
import { validateConfig } from '../../../src/talos/validate/validate.ts';
import { loadConfigured } from '../../../src/render/configured.ts';

/** A patch, and a text that the config of the control plane then has. */
const PATCHES: readonly (readonly [string, string])[] = [
  ['machine: { features: { stableHostname: true } }', 'hostname: cp-1'],
  ['machine: { features: { stableHostname: false }, nodeLabels: { a: b } }', 'hostname: cp-1'],
  ['machine: { network: { nameservers: [9.9.9.9] } }', '9.9.9.9'],
  ['machine: { network: { searchDomains: [lan.example] } }', 'lan.example'],
  ['machine: { network: { disableSearchDomain: true } }', 'disableDefault: true'],
  ['machine: { network: { extraHostEntries: [{ ip: 10.0.4.9, aliases: [nas] }] } }', 'nas'],
  ['machine: { network: { kubespan: { mtu: 1400 } } }', 'mtu: 1400'],
  ['machine: { time: { servers: [ntp.example] } }', 'ntp.example'],
  ['machine: { time: { bootTimeout: 2m } }', 'bootTimeout: 2m'],
  ['machine: { registries: { mirrors: { docker.io: { endpoints: ["https://m.example"] } } } }', 'm.example'],
  ['machine: { registries: { config: { m.example: { tls: { insecureSkipVerify: true } } } } }', 'insecureSkipVerify'],
  ['machine: { env: { GRPC_GO_LOG_SEVERITY_LEVEL: info } }', 'GRPC_GO_LOG'],
  ['machine: { sysctls: { vm.max_map_count: "262144" } }', 'vm.max_map_count'],
  ['machine: { sysfs: { kernel.mm.ksm.run: "1" } }', 'kernel.mm.ksm.run'],
  ['machine: { kernel: { modules: [{ name: nbd }] } }', 'nbd'],
  ['machine: { udev: { rules: [SUBSYSTEM=="drm"] } }', 'SUBSYSTEM'],
  ['machine: { baseRuntimeSpecOverrides: { process: { cwd: /a } } }', 'cwd: /a'],
  ['machine: { features: { hostDNS: { enabled: true, resolveMemberNames: true } } }', 'resolveMemberNames: true'],
  ['machine: { features: { imageCache: { localEnabled: true } } }', 'nabled: true'],
  ['machine: { features: { kubePrism: { enabled: true, port: 7446 } } }', 'port: 7446'],
  [
    'machine: { features: { kubernetesTalosAPIAccess: { enabled: true, allowedRoles: ["os:reader"], allowedKubernetesNamespaces: [ops] } } }',
    'os:reader',
  ],
  ['machine: { features: { diskQuotaSupport: true, nodeAddressSortAlgorithm: v2 } }', 'nodeAddressSortAlgorithm'],
  ['machine: { nodeLabels: { tier: gold } }', 'tier: gold'],
  ['machine: { nodeAnnotations: { rack: r1 } }', 'rack: r1'],
  ['machine: { nodeTaints: { tier: "gold:NoSchedule" } }', 'gold:NoSchedule'],
  ['machine: { kubelet: { nodeIP: { validSubnets: [10.0.4.0/24] }, registerWithFQDN: true } }', 'validSubnets'],
  [
    'machine: { kubelet: { extraConfig: { maxPods: 200 }, extraArgs: { v: "2" }, clusterDNS: [10.96.0.10] } }',
    'maxPods: 200',
  ],
  [
    'machine: { kubelet: { defaultRuntimeSeccompProfileEnabled: false, disableManifestsDirectory: true } }',
    'ProfileEnabled: false',
  ],
  ['machine: { kubelet: { disableManifestsDirectory: true } }', 'KubeletConfig'],
  ['machine: { kubelet: { credentialProviderConfig: { providers: [{ name: ecr }] } } }', 'ecr'],
  ['machine: { pods: [{ apiVersion: v1, kind: Pod, metadata: { name: own } }] }', 'name: own'],
  [
    'machine: { controlPlane: { scheduler: { disabled: false }, controllerManager: { disabled: false } } }',
    'enabled: true',
  ],
  ['machine: { install: { disk: /dev/sdb } }', '/dev/sdb'],
  ['machine: { install: { diskSelector: { model: Big } } }', 'Big'],
  ['machine: { install: { diskSelector: { size: ">= 100GB" } } }', 'disk.size'],
  ['machine: { install: { wipe: true } }', 'wipe: true'],
  ['machine: { install: { image: "registry.example/installer:v1.14.1" } }', 'registry.example/installer'],
  ['machine: { certSANs: [cp.example] }', 'cp.example'],
  ['machine: { files: [{ path: /var/a, op: create, permissions: 420, content: a }] }', '/var/a'],
  ['machine: { logging: { destinations: [{ endpoint: "udp://10.0.4.9:514", format: json_lines }] } }', 'json_lines'],
  ['machine: { seccompProfiles: [{ name: a.json, value: { defaultAction: SCMP_ACT_LOG } }] }', 'SCMP_ACT_LOG'],
  ['machine: { systemDiskEncryption: { ephemeral: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] } } }', 'luks2'],
  ['cluster: { discovery: { registries: { service: { endpoint: "https://d.example/" } } } }', 'd.example'],
  ['cluster: { discovery: { enabled: true } }', 'DiscoveryServiceConfig'],
  ['cluster: { discovery: { registries: { kubernetes: { disabled: true } } } }', 'DiscoveryServiceConfig'],
  ['cluster: { clusterName: home }', 'clusterName: home'],
  ['cluster: { controlPlane: { endpoint: "https://10.0.4.11:6443", localAPIServerPort: 6443 } }', 'apiPort'],
  ['cluster: { network: { dnsDomain: own.local, podSubnets: [10.244.0.0/16] } }', 'own.local'],
  ['cluster: { network: { cni: { name: flannel, flannel: { extraArgs: [--iface=eth0] } } } }', '--iface'],
  ['cluster: { apiServer: { certSANs: [api.example], extraArgs: { event-ttl: 2h }, env: { A: b } } }', 'event-ttl'],
  ['cluster: { apiServer: { disablePodSecurityPolicy: true } }', 'KubeAPIServerConfig'],
  [
    'cluster: { apiServer: { auditPolicy: { apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{ level: None }] } } }',
    'level: None',
  ],
  [
    'cluster: { apiServer: { admissionControl: [{ name: PodSecurity, configuration: { exemptions: { namespaces: [ops] } } }] } }',
    '- ops',
  ],
  ['cluster: { apiServer: { resources: { requests: { memory: 2Gi } } } }', '2Gi'],
  ['cluster: { controllerManager: { extraArgs: { bind-address: 0.0.0.0 } } }', 'bind-address'],
  ['cluster: { scheduler: { extraArgs: { v: "3" }, config: { parallelism: 8 } } }', 'parallelism'],
  [
    'cluster: { proxy: { mode: nftables, extraArgs: { metrics-bind-address: "0.0.0.0:10249" } } }',
    'metricsBindAddress',
  ],
  ['cluster: { coreDNS: { image: registry.example/coredns:1 } }', 'registry.example/coredns'],
  ['cluster: { allowSchedulingOnControlPlanes: true }', 'KubeNodeConfig'],
  ['cluster: { allowSchedulingOnControlPlanes: false }', 'KubeNodeConfig'],
  ['cluster: { allowSchedulingOnMasters: true }', 'KubeNodeConfig'],
  ['cluster: { extraManifests: ["https://m.example/a.yaml"] }', 'a.yaml'],
  [
    'cluster: { inlineManifests: [{ name: x, contents: "{ apiVersion: v1, kind: Namespace, metadata: { name: x } }" }] }',
    'Namespace',
  ],
  ['cluster: { externalCloudProvider: { enabled: true }, adminKubeconfig: { certLifetime: 24h } }', 'certLifetime'],
];

function load(patches: readonly string[], network = 'nameservers: [1.1.1.1], timeservers: [time.example]') {
  const text = `ichor: 1
name: home
endpoint: https://10.0.4.11:6443
talos: v1.14.1
kubernetes: v1.34.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, ${network} }
install: { disk: { type: nvme } }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.11, mac: "00:23:24:00:00:11" }
  w-1: { role: worker, address: 10.0.4.21, mac: "00:23:24:00:00:21" }
patches: [${patches.map((patch) => `{ ${patch} }`).join(', ')}]
`;
  return loadConfigured({ path: 'cluster.yaml', readFile: () => text });
}

const bundle = await generateBundle({
  talos: 'v1.14.1',
  now: new Date(),
  random: systemRandom,
  serviceAccountKey: 'ecdsa-p256',
});

/** The config of the control plane; throws the errors of the file, and what Talos refuses on any node. */
async function rendered(...input: Parameters<typeof load>): Promise<string> {
  const { cluster, findings } = await load(...input);
  const errors = findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
  if (cluster === undefined || errors.length > 0) throw new Error(errors.join('\n'));

  const configs = [...renderAll(cluster, { bundle, features: [] }).values()].map(({ config }) => config);
  const verdicts = configs.map((config) => validateConfig(config, { talos: 'v1.14.1', mode: 'metal' }));
  const refusals = verdicts.flatMap(({ load: unloadable, errors: refused }) => [...unloadable, ...refused]);
  if (refusals.length > 0) throw new Error(refusals.map(({ message }) => message).join('\n'));

  return configs[0] ?? '';
}

test.each(PATCHES)('the patch %s works on Talos 1.14', async (patch, effect) => {
  expect(await rendered([patch])).toContain(effect);
});

test('all of these patches work together, in either order', async () => {
  const all = PATCHES.map(([patch]) => patch);

  expect(await rendered(all)).toContain('maxPods: 200');
  expect(await rendered(all.toReversed())).toContain('maxPods: 200');
});

test.each([
  ['cluster: { discovery: { enabled: false } }', 'DiscoveryServiceConfig'],
  ['cluster: { allowSchedulingOnControlPlanes: true }', 'NoSchedule'],
  ['cluster: { network: { cni: { name: none } } }', 'KubeFlannelCNIConfig'],
  ['machine: { features: { kubePrism: { enabled: false } } }', 'KubePrismConfig'],
  ['machine: { features: { hostDNS: { enabled: false } } }', 'forwardKubeDNSToHost: true'],
])('the patch %s switches its part off, also when it is given twice', async (patch, part) => {
  expect(await rendered([])).toContain(part);
  expect(await rendered([patch, patch])).not.toContain(part);
});

test('a field moves with the document that a later patch brings for the same thing', async () => {
  const later = 'machine: { time: { bootTimeout: 2m }, kubelet: { extraArgs: { v: "2" } } }';

  expect(await rendered(['machine: { time: { servers: [ntp.example] } }', later], '')).toContain('ntp.example');
});

test.each([
  'machine: { install: { disk: /dev/sdb, legacyBIOSSupport: true } }',
  'cluster: { discovery: { enabled: true, registries: { kubernetes: { disabled: false } } } }',
])('the patch %s is refused, since a part of it has no place in 1.14', async (patch) => {
  await expect(rendered([patch])).rejects.toThrow('is set as well');
});

test.each(['v1.13.9', 'v1.14.1'])('%s: the AES-CBC key of an old bundle stays an AES-CBC key', async (talos) => {
  const { cluster } = await load([]);
  if (cluster === undefined) throw new Error('the file has errors');

  const key = bundle.secrets.secretboxencryptionsecret ?? '';
  const old = { ...bundle, secrets: { bootstraptoken: bundle.secrets.bootstraptoken, aescbcencryptionsecret: key } };
  const nodes = cluster.nodes.map((node) => ({ ...node, talos }));

  const config = renderAll({ ...cluster, talos, nodes }, { bundle: old, features: [] }).get('cp-1')?.config ?? '';

  expect(config).toMatch(/aescbcEncryptionSecret: \S|aescbc:\s+keys:\s+- name: key1\s+secret: \S+\s+- identity/);
  expect(config).toContain(key);
  expect(config).not.toContain('secretbox');
});
