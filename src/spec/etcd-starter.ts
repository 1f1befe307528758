/** Says which control plane has the endpoint's address, and so which one starts etcd in a bring-up, a rebuild and a restore alike. */
import { controlPlanes, wantedIp, type Cluster, type NodeSpec } from './model.ts';

type Layout = Pick<Cluster, 'nodes' | 'endpoint' | 'network'>;

/** Gives the addresses that a node was seen to have, or undefined where only the file can tell. */
export type KnownIps = (node: NodeSpec) => readonly string[] | undefined;

/** Undefined if the endpoint is a VIP, a name or another machine. */
export function controlPlaneAtEndpoint(cluster: Layout, knownIps?: KnownIps): NodeSpec | undefined {
  const { host } = cluster.endpoint;
  if (host === cluster.network.vip) return undefined;

  return controlPlanes(cluster).find((node) => (knownIps?.(node) ?? [wantedIp(node)]).includes(host));
}

/**
 * The control planes in the order in which they are fit to start etcd. Without the discovery service, the others find etcd only at the endpoint, so
 * the one that has the endpoint's address comes first. The rest keep the file's order.
 */
export function etcdStarters(cluster: Layout, knownIps?: KnownIps): readonly NodeSpec[] {
  const atEndpoint = controlPlaneAtEndpoint(cluster, knownIps);
  const others = controlPlanes(cluster).filter((node) => node !== atEndpoint);

  return atEndpoint === undefined ? others : [atEndpoint, ...others];
}
