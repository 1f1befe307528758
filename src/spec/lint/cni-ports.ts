/** The ports that each CNI needs between nodes, according to its published requirements. */
import type { EffectiveKubernetes } from '../../talos/effective/kubernetes.ts';
import { listAt, mapAt, textAt, valueAt, type ConfigRecord } from '../../talos/effective/accessors.ts';
import type { Cni } from '../model.ts';

export interface CniPort {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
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

function tunnelPort(port: number): CniPort {
  return { protocol: 'udp', port, effectIfClosed: 'pods do not reach pods on other nodes' };
}

function ciliumPorts(values: ConfigRecord): readonly CniPort[] {
  const port = Number(values['healthPort'] ?? 4240);
  const health: readonly CniPort[] =
    values['healthChecking'] === false
      ? []
      : [{ protocol: 'tcp', port, effectIfClosed: 'Cilium reports the node as unreachable' }];
  // With WireGuard encryption, the pod tunnel needs only the WireGuard port. IPsec does not use a port.
  if (valueAt(values, 'encryption', 'enabled') === true)
    return textAt(values, 'encryption', 'type') === 'wireguard' ? [tunnelPort(51_871), ...health] : health;
  if (values['routingMode'] === 'native') return health;
  return [
    tunnelPort(Number(values['tunnelPort'] ?? 0) || (values['tunnelProtocol'] === 'geneve' ? 6081 : 8472)),
    ...health,
  ];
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
