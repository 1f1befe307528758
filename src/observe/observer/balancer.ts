/** Observes the load balancer in front of the Kubernetes API, and its backends. */
import { inspectBalancer, type BalancerReport } from '../../kubernetes/inspect-balancer.ts';
import type { InspectServer } from '../../kubernetes/inspect-server.ts';
import { controlPlanes, type Cluster } from '../../spec/model.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

export interface BalancerDeps {
  readonly cluster: Cluster;
  readonly inspectServer?: InspectServer;
}

/** Undefined if the cluster file names no balancer, or its backends cannot be determined. */
export async function readBalancer(
  { cluster, inspectServer }: BalancerDeps,
  addresses: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<BalancerReport | undefined> {
  const { endpoint } = cluster;
  if (endpoint.outside === undefined || inspectServer === undefined) return undefined;

  const planes = controlPlanes(cluster).flatMap(({ name }) => {
    const address = addresses.get(name);
    return address === undefined ? [] : [{ name, address }];
  });
  const report = await inspectBalancer({ endpoint, controlPlanes: planes, inspect: inspectServer }, signal);

  // Only a file tells a balancer with one backend from the DNS name of a VIP or a node.
  return cluster.running !== undefined && report?.reached.length === 1 ? undefined : report;
}

export function balancerPass(deps: BalancerDeps): ObservationPass {
  return async (seen, { request, signal }) => {
    if (!isFullObservation(request) || seen.kubernetes.kind === 'unread') return seen;
    const addresses = new Map(
      seen.nodes.flatMap(({ node, reached }) => (reached.kind === 'secure' ? [[node, reached.address] as const] : [])),
    );
    const balancer = await readBalancer(deps, addresses, signal);
    return balancer === undefined ? seen : { ...seen, balancer };
  };
}
