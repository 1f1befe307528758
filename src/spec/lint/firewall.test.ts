import { expect, test } from 'vitest';
import { guideFirewall } from '../../../test/support/guide-firewall.ts';
import { lint, lintWith, rules, type Edit } from '../../../test/support/linted.ts';

const BLOCK = '{ apiVersion: v1alpha1, kind: NetworkDefaultActionConfig, ingress: block }';
const rule = (name: string, ports: string, source = 'subnet: 10.0.0.0/8', protocol = 'tcp'): string =>
  `{ apiVersion: v1alpha1, kind: NetworkRuleConfig, name: ${name}, portSelector: { ports: [${ports}], protocol: ${protocol} }, ingress: [{ ${source} }] }`;
const TALOS = rule('talos', '50000-50001, 2379-2380, 6443');
const KUBESPAN = '{ apiVersion: v1alpha1, kind: KubeSpanConfig, enabled: true }';
const KUBELET = rule('kubelet', '10250');
const FOR_PODS = rule('pods', '6443, 10250', 'subnet: 10.244.0.0/16');
const VXLAN = rule('vxlan', '4789', undefined, 'udp');
const KUBELET_CLOSED = 'the firewall of `cp-1`, `cp-2`, `cp-3`, `w-1` closes TCP port 10250 for all control planes';

test.each([
  ['all that is needed', [BLOCK, TALOS, KUBELET, VXLAN], []],
  ['no rule for the kubelet', [BLOCK, TALOS, VXLAN], [KUBELET_CLOSED]],
  ['the tunnel as TCP', [BLOCK, TALOS, KUBELET, rule('vxlan', '4789')], ['UDP port 4789 for all other nodes']],
  ['a rule alone, for others', [rule('admin', '10250', 'subnet: 10.9.0.0/24')], [KUBELET_CLOSED]],
  ['a rule alone, for a port of its own', [rule('web', '8080', 'subnet: 10.9.0.0/24')], []],
  ['etcd for control planes only', [rule('etcd', '2379-2380', 'subnet: 10.0.4.100/30')], []],
  ['a worker left out', [rule('trustd', '50001', 'subnet: 10.0.4.0/24, except: 10.0.4.111/32')], ['50001 for `w-1`']],
  ['KubeSpan', [BLOCK, KUBESPAN, FOR_PODS, rule('kubespan', '51820', undefined, 'udp')], []],
  ['KubeSpan without its port', [BLOCK, KUBESPAN, FOR_PODS], ['UDP port 51820']],
  ['no flannel, by a patch', [BLOCK, TALOS, KUBELET, '{ cluster: { network: { cni: { name: none } } } }'], []],
])('firewall: %s', async (_, patches, expected) => {
  const findings = await lintWith(`patches:\n${patches.map((patch) => `  - ${patch}\n`).join('')}`);

  const found = findings.filter(({ rule: name }) => name === 'firewall-closes-port');
  expect(found.map(({ message }) => message)).toEqual(expected.map((text) => expect.stringContaining(text)));
  for (const { where } of found) expect(where?.line).toBe(16);
});

const network = (settings: string): Edit => ['  vip: 10.0.4.100\n', `  vip: 10.0.4.100\n  ${settings}\n`];
const patches = (...all: readonly string[]): Edit => ['nodes:\n', `patches: [${all.join(', ')}]\nnodes:\n`];
const NEWEST: Edit = ['v1.13.9', 'v1.14.1'];
const cilium = (values: string): Edit => network(`cni: { cilium: { values: { ${values} } } }`);
const WIREGUARD = 'encryption: { enabled: true, type: wireguard }';
const RELAY = 'hubble: { relay: { enabled: true } }';
const flannel = (fields: string): string => `{ apiVersion: v1alpha1, kind: KubeFlannelCNIConfig, ${fields} }`;

test.each<[string, readonly Edit[], readonly string[], readonly string[]]>([
  ['Cilium', [network('cni: cilium')], [], ['UDP 8472', 'TCP 4240']],
  ['Cilium on 1.14', [network('cni: cilium'), NEWEST], [], ['UDP 8472', 'TCP 4240']],
  ['Geneve', [cilium('tunnelProtocol: geneve, healthChecking: false')], [], ['UDP 6081']],
  ['native routing', [cilium('routingMode: native')], [], ['TCP 4240']],
  ['WireGuard', [cilium(WIREGUARD)], [], ['UDP 51871', 'UDP 8472', 'TCP 4240']],
  ['WireGuard without a tunnel', [cilium(`${WIREGUARD}, routingMode: native`)], [], ['UDP 51871', 'TCP 4240']],
  ['Hubble Relay', [cilium(RELAY)], [], ['UDP 8472', 'TCP 4240', 'TCP 4244']],
  ['Calico', [network('cni: calico')], [], ['UDP 4789', 'TCP 5473']],
  [
    'Calico with BGP',
    [network('cni: { calico: { values: { calicoNetwork: { bgp: Enabled, ipPools: [{ encapsulation: None }] } } } }')],
    [],
    ['TCP 179', 'TCP 5473'],
  ],
  ['a CNI that the file does not name', [network('cni: none')], [], []],
  ['flannel on 1.14', [NEWEST], [], ['UDP 4789']],
  ['flannel on another port', [NEWEST], [flannel('backendPort: 4790')], ['UDP 4790']],
  ['flannel without a tunnel', [NEWEST], [flannel('backendType: host-gw')], []],
])('workers and control planes need the ports of %s', async (_, edits, ofPlane, expected) => {
  const own: Edit = ['cp-1: { ', `cp-1: { patches: [${ofPlane.join(', ')}], `];
  const ofWorker: Edit = ['w-1: { ', `w-1: { patches: [${[BLOCK, TALOS, KUBELET].join(', ')}], `];

  const findings = await lint(...edits, own, ofWorker);

  const ports = findings.flatMap(({ message }) => /closes (\w+) port (\d+)/.exec(message)?.slice(1).join(' ') ?? []);
  expect(ports).toEqual(expected);
});

const FOR_CILIUM = [TALOS, KUBELET, rule('health', '4240'), rule('vxlan', '8472', undefined, 'udp')];

test.each<[string, string, readonly string[], readonly string[]]>([
  ['IPsec with a default of block', 'encryption: { enabled: true, type: ipsec }', [BLOCK], ['drops the ESP packets']],
  ["the chart's default encryption", 'encryption: { enabled: true }', [BLOCK], ['drops the ESP packets']],
  ['IPsec with a default of accept', 'encryption: { enabled: true, type: ipsec }', [], []],
  ["Relay from the nodes' addresses", RELAY, [BLOCK, rule('hubble', '4244', 'subnet: 10.0.4.0/24')], []],
  ["Relay from the pods' addresses", RELAY, [BLOCK, rule('hubble', '4244', 'subnet: 10.244.0.0/16')], []],
  ['Relay from other addresses', RELAY, [BLOCK, rule('hubble', '4244', 'subnet: 10.9.0.0/24')], ['port 4244']],
])("Cilium's traffic and the firewall: %s", async (_, values, documents, expected) => {
  const findings = await lint(cilium(values), patches(...FOR_CILIUM, ...documents));

  const found = findings.filter(({ rule: name }) => name === 'firewall-closes-port');
  expect([...new Set(found.map(({ message }) => message))]).toEqual(
    expected.map((text) => expect.stringContaining(text)),
  );
});

const LOCAL = network('nameservers: [10.0.4.1]\n  timeservers: [10.0.4.1]');

test.each<[string, readonly Edit[], boolean]>([
  ['UDP', [patches(rule('high', '1024-65535', undefined, 'udp'))], true],
  ['TCP', [patches(rule('high', '40000-45000')), LOCAL], true],
  ['UDP with servers that the rule names', [patches(rule('high', '1024-65535', undefined, 'udp')), LOCAL], false],
  ['all sources', [patches(rule('high', '1024-65535', 'subnet: 0.0.0.0/0'))], false],
  ['node ports and the Talos API', [patches(rule('some', '30000-32767, 50000-50001'))], false],
  ['a default of block', [patches(BLOCK, rule('high', '1024-65535'))], false],
])('the check for rules that drop return traffic: %s', async (_, edits, isFound) => {
  expect(rules(await lint(...edits)).includes('warning firewall-drops-answers')).toBe(isFound);
});

const kubeletFor = (...subnets: readonly string[]): Edit =>
  patches(BLOCK, TALOS, VXLAN, rule('kubelet', '10250', subnets.map((one) => `subnet: ${one}`).join(' }, { ')));
const metrics = (options: string): Edit => ['nodes:\n', `features: { metrics-server: ${options} }\nnodes:\n`];
const LAN = '10.0.4.0/24';
const DHCP: Edit = ['address: 10.0.4.111', 'address: dhcp'];
const PODS = '10250 for pods on the same node';

test.each<[string, readonly Edit[], readonly string[]]>([
  ['pods that are left out', [kubeletFor(LAN)], [`notice ${PODS}`]],
  ['pods that are left out on 1.14', [kubeletFor(LAN), NEWEST], [`notice ${PODS}`]],
  ['pods that are excepted', [kubeletFor('10.0.0.0/8, except: 10.244.0.0/16')], [`notice ${PODS}`]],
  ['pods that are admitted', [kubeletFor(LAN, '10.244.0.0/16')], []],
  ["a part of the pods' range", [kubeletFor(LAN, '10.244.3.0/24')], []],
  [
    "pods in Cilium's own pool",
    [patches(rule('k', '10250', `subnet: ${LAN}`)), cilium('ipam: { mode: cluster-pool }')],
    [],
  ],
  ['pods beside KubeSpan', [patches(KUBESPAN, rule('k', '10250', `subnet: ${LAN}`))], [`notice ${PODS}`]],
  [
    'pods of a control plane',
    [patches(rule('api', '6443', `subnet: ${LAN}`))],
    ['notice 6443 for pods on the same node'],
  ],
  ["somebody else's metrics-server", [kubeletFor(LAN), metrics('{}')], [`notice ${PODS}`]],
  ["Ichor's metrics-server", [kubeletFor(LAN), metrics('{ install: true }')], [`warning ${PODS}`]],
  ['a DHCP worker that a rule may admit', [DHCP, patches(BLOCK, TALOS, KUBELET, VXLAN)], []],
  [
    'a DHCP worker without a rule',
    [DHCP, patches(BLOCK, TALOS.replace('-50001', ''), KUBELET, VXLAN)],
    ['warning 50001 for `w-1` (no fixed address)'],
  ],
])('the clients of a port: %s', async (_, edits, expected) => {
  const found = (await lint(...edits)).filter(({ rule: name }) => name === 'firewall-closes-port');

  expect(found.map(({ severity, message }) => `${severity} ${/port ([^:]+)/.exec(message)?.[1]}`)).toEqual(expected);
});

test("the guide's firewall closes no port for nodes or pods", async () => {
  expect(rules(await lintWith(guideFirewall(LAN)))).toEqual(rules(await lint()));
});
