/** Says which control plane starts etcd, for a bring-up, a rebuild and a restore alike. */
import { controlPlanes, wantedIp, type Cluster, type NodeSpec } from './model.ts';

/**
 * The control planes in the order in which they are fit to start etcd. Without the discovery service, the others find etcd only at the endpoint, so
 * the one that has the endpoint's address comes first. The rest keep the file's order.
 */
export function etcdStarters(cluster: Pick<Cluster, 'nodes' | 'endpoint'>): readonly NodeSpec[] {
  const planes = controlPlanes(cluster);
  const atEndpoint = planes.filter((node) => wantedIp(node) === cluster.endpoint.host);

  return [...atEndpoint, ...planes.filter((node) => !atEndpoint.includes(node))];
}
