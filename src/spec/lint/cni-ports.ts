/** The ports that each CNI needs between nodes, according to its published requirements. */
import type { EffectiveKubernetes } from '../../talos/effective/kubernetes.ts';
import { listAt, mapAt, textAt, valueAt, type ConfigRecord } from '../../talos/effective/accessors.ts';
import type { Cni } from '../model.ts';

export interface CniPort {
  /** ESP has no ports, and no rule of Talos' firewall can allow it. */
  readonly protocol: 'tcp' | 'udp' | 'esp';
  readonly port: number;
  /** A pod sends the traffic. It arrives from the pod's address or, if masqueraded, from its node's. */
  readonly isFromPods?: true;
  readonly effectIfClosed: string;
}

/** Returns no ports if the CNI is unknown. `ofPlane` must come from a control plane, because worker configs do not name the CNI. */
export function cniPorts(cni: Cni, ofPlane: EffectiveKubernetes | undefined): readonly CniPort[] {
  if (ofPlane?.cni.kind === 'flannel')
    return ofPlane.flannelPort === undefined ? [] : [tunnelPort(ofPlane.flannelPort)];
  const { product, values = {} } = (cni.kind === 'none' ? cni.install : undefined) ?? {};
  if (product === 'cilium') return ciliumPorts(values);
  return product === 'calico' ? calicoPorts(mapAt(values, 'calicoNetwork')) : [];
}

/** The protocols and ports that carry the pods' traffic, such as `UDP 8472`. Undefined unless Ichor installs the CNI. */
export function tunnelsOf(cni: Cni): readonly string[] | undefined {
  if (cni.kind !== 'none' || cni.install === undefined) return undefined;

  return cniPorts(cni, undefined)
    .filter(({ protocol }) => protocol !== 'tcp')
    .map(({ protocol, port }) => (protocol === 'esp' ? 'ESP' : `UDP ${port}`));
}

/** True if the CNI's values may give pods addresses outside the pod ranges of the machine config. */
export function hasOwnPodRanges(cni: Cni, ranges: readonly string[]): boolean {
  const { product, values = {} } = (cni.kind === 'none' ? cni.install : undefined) ?? {};
  if (product === 'cilium') return (textAt(values, 'ipam', 'mode') ?? 'kubernetes') !== 'kubernetes';
  const pools = listAt(values, 'calicoNetwork', 'ipPools').flatMap((pool) => textAt(pool, 'cidr') ?? []);
  return pools.some((cidr) => !ranges.includes(cidr));
}

function tunnelPort(port: number): CniPort {
  return { protocol: 'udp', port, effectIfClosed: 'pods do not reach pods on other nodes' };
}

/** Talos' firewall is on the node, so it also filters the tunnel's packets after they are decrypted. */
function ciliumPorts(values: ConfigRecord): readonly CniPort[] {
  const isOn = (...path: readonly string[]): boolean => String(valueAt(values, ...path)) === 'true';
  const encryption = isOn('encryption', 'enabled') && (textAt(values, 'encryption', 'type') ?? 'ipsec');
  const tunnel = Number(values['tunnelPort'] ?? 0) || (values['tunnelProtocol'] === 'geneve' ? 6081 : 8472);
  const ports: readonly (CniPort | false)[] = [
    encryption === 'wireguard' && tunnelPort(51_871),
    encryption === 'ipsec' && { ...tunnelPort(0), protocol: 'esp' },
    values['routingMode'] !== 'native' && tunnelPort(tunnel),
    values['healthChecking'] !== false && {
      protocol: 'tcp',
      port: Number(values['healthPort'] ?? 4240),
      effectIfClosed: 'Cilium reports the node as unreachable',
    },
    isOn('hubble', 'relay', 'enabled') && {
      protocol: 'tcp',
      port: Number(textAt(values, 'hubble', 'listenAddress')?.split(':').at(-1)) || 4244,
      isFromPods: true,
      effectIfClosed: 'Hubble Relay does not reach the agent',
    },
  ];

  return ports.filter((port) => port !== false);
}

/** If the file defines no pools, Ichor creates VXLAN pools. */
function calicoPorts(network: ConfigRecord): readonly CniPort[] {
  const pools = listAt(network, 'ipPools');
  const hasVxlan = pools.length === 0 || pools.some((pool) => textAt(pool, 'encapsulation') === 'VXLAN');
  const bgp: CniPort = {
    protocol: 'tcp',
    port: 179,
    effectIfClosed: 'Calico learns no routes to the pods of other nodes',
  };

  return [
    ...(hasVxlan ? [tunnelPort(4789)] : []),
    ...(network['bgp'] === 'Enabled' ? [bgp] : []),
    { protocol: 'tcp', port: 5473, effectIfClosed: 'calico-node cannot reach a Typha pod on that node' },
  ];
}
