/** Derives Cilium's chart values from the rendered objects, for installs that leave no Helm release. */
import { merge } from '../../../base/merge.ts';
import { fieldsOf, type Fields } from '../../../base/record.ts';
import { containersOf, variableOf, type WorkloadObject } from '../../../kubernetes/kinds/workloads.ts';
import type { Data } from './reading.ts';

/** Maps each key of the cilium-config ConfigMap to the name and default of its chart value. The default also determines the type. */
const SETTINGS: Readonly<Record<string, readonly [name: string, byDefault: string | number | boolean | readonly []]>> =
  {
    ipam: ['ipam.mode', ''],
    'cluster-pool-ipv4-cidr': ['ipam.operator.clusterPoolIPv4PodCIDRList', []],
    'cluster-pool-ipv4-mask-size': ['ipam.operator.clusterPoolIPv4MaskSize', 24],
    'cluster-pool-ipv6-cidr': ['ipam.operator.clusterPoolIPv6PodCIDRList', []],
    'cluster-pool-ipv6-mask-size': ['ipam.operator.clusterPoolIPv6MaskSize', 120],
    'cluster-name': ['cluster.name', 'default'],
    'cluster-id': ['cluster.id', 0],
    'kube-proxy-replacement': ['kubeProxyReplacement', false],
    'enable-ipv4': ['ipv4.enabled', true],
    'enable-ipv6': ['ipv6.enabled', false],
    'routing-mode': ['routingMode', 'tunnel'],
    'tunnel-protocol': ['tunnelProtocol', 'vxlan'],
    'tunnel-port': ['tunnelPort', 0],
    'ipv4-native-routing-cidr': ['ipv4NativeRoutingCIDR', ''],
    'ipv6-native-routing-cidr': ['ipv6NativeRoutingCIDR', ''],
    'auto-direct-node-routes': ['autoDirectNodeRoutes', false],
    'direct-routing-skip-unreachable': ['directRoutingSkipUnreachable', false],
    'enable-endpoint-routes': ['endpointRoutes.enabled', false],
    'enable-ipv4-masquerade': ['enableIPv4Masquerade', true],
    'enable-ipv6-masquerade': ['enableIPv6Masquerade', true],
    'enable-ip-masq-agent': ['ipMasqAgent.enabled', false],
    'enable-bpf-masquerade': ['bpf.masquerade', false],
    'enable-host-legacy-routing': ['bpf.hostLegacyRouting', false],
    'datapath-mode': ['bpf.datapathMode', 'veth'],
    devices: ['devices', []],
    mtu: ['MTU', 0],
    'cni-exclusive': ['cni.exclusive', true],
    'bpf-lb-mode': ['loadBalancer.mode', 'snat'],
    'bpf-lb-algorithm': ['loadBalancer.algorithm', 'random'],
    'bpf-lb-dsr-dispatch': ['loadBalancer.dsrDispatch', 'opt'],
    'bpf-lb-sock': ['socketLB.enabled', false],
    'bpf-lb-acceleration': ['loadBalancer.acceleration', 'disabled'],
    'bpf-lb-sock-hostns-only': ['socketLB.hostNamespaceOnly', false],
    'enable-bandwidth-manager': ['bandwidthManager.enabled', false],
    'enable-bbr': ['bandwidthManager.bbr', false],
    'enable-l2-announcements': ['l2announcements.enabled', false],
    'enable-bgp-control-plane': ['bgpControlPlane.enabled', false],
    'enable-gateway-api': ['gatewayAPI.enabled', false],
    'enable-ingress-controller': ['ingressController.enabled', false],
    'enable-host-firewall': ['hostFirewall.enabled', false],
    'enable-policy': ['policyEnforcementMode', 'default'],
    'policy-audit-mode': ['policyAuditMode', false],
    'enable-hubble': ['hubble.enabled', true],
    'encrypt-node': ['encryption.nodeEncryption', false],
  };

/** `deployments` lists the names of the Deployments in the agent's namespace. */
export function valuesFromObjects(config: Data, agent: WorkloadObject, deployments: readonly string[]): Fields {
  const [container] = containersOf(agent);
  const variable = (name: string): string | undefined => container && variableOf(container, name);
  const cipher = ['wireguard', 'ipsec'].find((type) => config[`enable-${type}`] === 'true');
  const named = {
    ...Object.fromEntries(
      Object.entries(SETTINGS).map(([key, [name, byDefault]]) => [name, parseSetting(config[key], byDefault)]),
    ),
    k8sServiceHost: variable('KUBERNETES_SERVICE_HOST'),
    k8sServicePort: Number(variable('KUBERNETES_SERVICE_PORT')) || undefined,
    encryption: cipher && { enabled: true, type: cipher },
    'hubble.relay.enabled': deployments.includes('hubble-relay') || undefined,
    'hubble.ui.enabled': deployments.includes('hubble-ui') || undefined,
  };
  let values: Fields = {};

  for (const [name, value] of Object.entries(named))
    if (value !== undefined)
      values = merge(values, fieldsOf(name.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value)));

  return values;
}

function parseSetting(text: string | undefined, byDefault: unknown): unknown {
  if (text === undefined || text === String(byDefault)) return undefined;
  if (Array.isArray(byDefault)) return text.split(/[ ,]+/);
  if (typeof byDefault === 'boolean') return text === 'true';
  return typeof byDefault === 'number' ? Number(text) : text;
}
