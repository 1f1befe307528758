/** Finds the workloads behind the cluster's DNS, which is the Service at the kubelet's `clusterDNS`, under any name. */
import { isDnsServer, listWorkloads } from '../kubernetes/addons/observe.ts';
import { selects } from '../kubernetes/label-selector.ts';
import type { LiveObject, ObjectServer } from '../kubernetes/port.ts';
import { isInServiceRange, type ClusterDns } from '../spec/cluster-dns.ts';
import { mapAt, textAt, textsAt } from '../talos/effective/accessors.ts';

export interface DnsServers {
  /** The workloads of all namespaces. */
  readonly workloads: readonly LiveObject[];
  readonly servers: readonly LiveObject[];
  /** The Service that pods ask, unless it is Talos' own. */
  readonly service?: LiveObject;
  /** The address that pods ask, if no Service has it. */
  readonly unserved?: string;
}

/** Talos' own CoreDNS is known without a list of all Services. So is a node-local cache, whose address no Service can have. */
export function isOwnService(dns: ClusterDns | undefined): dns is ClusterDns {
  return dns !== undefined && !dns.isOfTalos && dns.addresses.every((ip) => isInServiceRange(ip, dns));
}

export async function readDnsServers(
  objects: ObjectServer,
  dns: ClusterDns | undefined,
  signal: AbortSignal,
): Promise<DnsServers> {
  const [workloads, services] = await Promise.all([
    listWorkloads(objects, { signal }),
    isOwnService(dns) ? objects.list({ apiVersion: 'v1', plural: 'services' }, { signal }) : [],
  ]);
  if (!isOwnService(dns)) return { workloads, servers: workloads.filter(isDnsServer) };

  const service = services.find(({ spec }) =>
    [textAt(spec, 'clusterIP') ?? '', ...textsAt(spec, 'clusterIPs')].some((ip) => dns.addresses.includes(ip)),
  );
  if (service === undefined) return { workloads, servers: [], unserved: dns.addresses.join(', ') };

  return { workloads, service, servers: workloads.filter((workload) => isBehind(service, workload)) };
}

function isBehind(service: LiveObject, workload: LiveObject): boolean {
  const matchLabels = mapAt(service, 'spec', 'selector');
  const labels = Object.entries(mapAt(workload, 'spec', 'template', 'metadata', 'labels'));
  const metadata = {
    ...workload.metadata,
    labels: Object.fromEntries(labels.map(([key, value]) => [key, String(value)])),
  };

  return (
    Object.keys(matchLabels).length > 0 &&
    workload.metadata.namespace === service.metadata.namespace &&
    selects({ matchLabels }, { ...workload, metadata })
  );
}
