/** Finds the workloads behind the cluster's DNS, which is the Service at the kubelet's `clusterDNS`, under any name. */
import { isDnsServer } from '../kubernetes/addons/observe.ts';
import { selects } from '../kubernetes/label-selector.ts';
import type { ObjectServer } from '../kubernetes/port.ts';
import { isInServiceRange, type ClusterDns } from '../spec/cluster-dns.ts';
import { listingOnce, type ListOnce } from '../kubernetes/kinds/kind.ts';
import { SERVICES, type Service } from '../kubernetes/kinds/services.ts';
import { allWorkloads, type WorkloadObject } from '../kubernetes/kinds/workloads.ts';

export interface DnsServers {
  readonly servers: readonly WorkloadObject[];
  /** The Service that pods ask, unless it is Talos' own. */
  readonly service?: Service;
  /** The address that pods ask, if no Service has it. */
  readonly unserved?: string;
}

/** Talos' own CoreDNS is known without a list of all Services. So is a node-local cache, whose address no Service can have. */
export function isOwnService(dns: ClusterDns | undefined): dns is ClusterDns {
  return dns !== undefined && !dns.isOfTalos && dns.addresses.every((ip) => isInServiceRange(ip, dns));
}

export function readDnsServers(
  objects: ObjectServer,
  dns: ClusterDns | undefined,
  signal: AbortSignal,
): Promise<DnsServers> {
  return findDnsServers(listingOnce(objects, { signal }), dns);
}

/** As `readDnsServers`, for a caller that shares its lists. */
export async function findDnsServers(list: ListOnce, dns: ClusterDns | undefined): Promise<DnsServers> {
  const [workloads, services] = await Promise.all([allWorkloads(list), isOwnService(dns) ? list(SERVICES) : []]);
  if (!isOwnService(dns)) return { servers: workloads.filter(isDnsServer) };

  const service = services.find(({ spec }) =>
    [spec.clusterIP, ...spec.clusterIPs].some((ip) => dns.addresses.includes(ip)),
  );
  if (service === undefined) return { servers: [], unserved: dns.addresses.join(', ') };

  return { service, servers: workloads.filter((workload) => isBehind(service, workload)) };
}

function isBehind({ metadata, spec: { selector } }: Service, workload: WorkloadObject): boolean {
  return (
    Object.keys(selector).length > 0 &&
    workload.metadata.namespace === metadata.namespace &&
    selects({ matchLabels: selector }, { metadata: { labels: workload.spec.template.metadata?.labels } })
  );
}
