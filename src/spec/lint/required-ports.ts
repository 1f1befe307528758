/** The ports that a node must keep open, and their clients. The check of the file and the trial of a firewall both use this list. */
import { KUBERNETES_API_PORT } from '../../base/kubernetes-port.ts';
import { addonInstallOptions } from '../../catalog/features/addon.ts';
import type { NodeSpec } from '../model.ts';
import { cniPorts, type CniPort } from './cni-ports.ts';
import type { ConfiguredCluster } from './rule.ts';

export interface RequiredPort extends CniPort {
  readonly service: 'etcd' | 'trustd' | 'Talos API' | 'kubelet' | 'API server' | 'CNI' | 'KubeSpan';
  /** The role that must accept the traffic. Default: all nodes. */
  readonly on?: NodeSpec['role'];
  /** Default: all other nodes. `own-pods` are the pods on the node itself, whose traffic to it no CNI masquerades. */
  readonly from?: NodeSpec['role'] | 'own-pods';
  /** KubeSpan carries the traffic, and Talos does not filter inside that tunnel. */
  readonly isInTunnel?: boolean;
  /** The file does not show that such a client runs, so a closed port is a notice and stops nothing. */
  readonly mayBeUnused?: boolean;
}

const ETCD = { service: 'etcd', protocol: 'tcp', on: 'controlplane', from: 'controlplane' } as const;
const KUBELET = { service: 'kubelet', protocol: 'tcp', port: 10_250 } as const;

const FIXED_PORTS: readonly RequiredPort[] = [
  { ...ETCD, port: 2379, effectIfClosed: 'no control plane can join etcd' },
  { ...ETCD, port: 2380, effectIfClosed: 'etcd members cannot reach each other' },
  {
    service: 'trustd',
    protocol: 'tcp',
    port: 50_001,
    on: 'controlplane',
    from: 'worker',
    effectIfClosed: 'workers get no certificate',
  },
  {
    service: 'Talos API',
    protocol: 'tcp',
    port: 50_000,
    from: 'controlplane',
    effectIfClosed: 'talosctl cannot reach the node through a control plane',
  },
  { ...KUBELET, from: 'controlplane', effectIfClosed: '`kubectl logs` and `kubectl exec` fail' },
];

const KUBESPAN: RequiredPort = {
  service: 'KubeSpan',
  protocol: 'udp',
  port: 51_820,
  effectIfClosed: 'KubeSpan cannot connect the two nodes',
};

export function requiredPorts(cluster: ConfiguredCluster, node: NodeSpec): readonly RequiredPort[] {
  const config = cluster.configOf(node);
  const plane = cluster.nodes.find(({ role }) => role === 'controlplane');
  const port = config?.kubernetes.apiPort ?? KUBERNETES_API_PORT;
  const api = { service: 'API server', protocol: 'tcp', port, on: 'controlplane' } as const;
  const ofCni = cniPorts(cluster.network.cni, plane && cluster.configOf(plane)?.kubernetes);
  const ofNodes: readonly RequiredPort[] = [
    ...FIXED_PORTS,
    { ...api, effectIfClosed: 'kubelets do not reach this API server' },
    ...ofCni.map((need): RequiredPort => ({ ...need, service: 'CNI' })),
  ];
  const all: readonly RequiredPort[] = [
    ...(config?.kubeSpan === true ? [KUBESPAN, ...ofNodes.map((need) => ({ ...need, isInTunnel: true }))] : ofNodes),
    {
      ...KUBELET,
      from: 'own-pods',
      mayBeUnused: !hostsMetricsServer(cluster, node),
      effectIfClosed: 'metrics-server and Prometheus get no metrics of the node that they run on',
    },
    { ...api, from: 'own-pods', mayBeUnused: true, effectIfClosed: 'pods there do not reach this API server' },
  ];

  return all.filter(({ on }) => on === undefined || on === node.role);
}

/** Whether `client`, or a pod on it, connects to this port of `node`. */
export function isClient({ from }: RequiredPort, client: NodeSpec, node: NodeSpec): boolean {
  return client.name === node.name ? from === 'own-pods' : (from ?? client.role) === client.role;
}

/** Tells the entries of the list apart. It has no blank or comma, so a probe can name a test by it. */
export function portId({ protocol, port, from }: RequiredPort): string {
  return `${protocol}/${port}/${from ?? 'nodes'}`;
}

/** Only the metrics-server that Ichor installs is known to use the pod network. */
function hostsMetricsServer({ features, nodes }: ConfiguredCluster, node: NodeSpec): boolean {
  return (
    features.some(({ name, options }) => name === 'metrics-server' && addonInstallOptions(options) !== undefined) &&
    (node.role === 'worker' || nodes.every(({ role }) => role === 'controlplane'))
  );
}
