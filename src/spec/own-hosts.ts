/** Tells whether a host lies inside the cluster. The address of an ingress looks like any other, and is not recognised. */
import { isInside } from './ip.ts';
import { wantedIp, type Cluster } from './model.ts';

/** True for the name or address of a Service, a pod or a node, and for the loopback address. It looks up no name. */
export function isHostOfCluster({ network, nodes }: Pick<Cluster, 'network' | 'nodes'>, host: string): boolean {
  if (/^localhost$|\.svc(\.cluster\.local)?\.?$/.test(host)) return true;

  const address = host.replace(/^\[(.*)\]$/, '$1');
  const ranges = [...network.pods, ...network.services, '127.0.0.0/8', '::1/128'];

  return [network.vip, ...nodes.map(wantedIp)].includes(address) || ranges.some((range) => isInside(address, range));
}
