/** Reads which workloads lack ready pods, and whether anything serves the cluster's DNS. */
import type { ClusterDns } from '../../spec/cluster-dns.ts';
import { readDnsServers, type DnsServers } from '../cluster-dns.ts';
import type { LiveObject, ObjectServer } from '../../kubernetes/port.ts';
import { listAt, textAt, valueAt } from '../../talos/effective/accessors.ts';
import type { KubernetesEvidence, UnreadyWorkload } from '../evidence.ts';
import { DNS_SERVICE, refusalText } from '../object-facts.ts';
import { conditionOf, nameOf } from './object-fields.ts';

const DNS_SLICES = {
  apiVersion: 'discovery.k8s.io/v1',
  plural: 'endpointslices',
  namespace: 'kube-system',
  labelSelector: 'kubernetes.io/service-name=kube-dns',
};

export async function readWorkloads(
  objects: ObjectServer,
  signal: AbortSignal,
  dns?: ClusterDns,
): Promise<Pick<KubernetesEvidence, 'unreadyWorkloads' | 'whyNoDns' | 'ownDns'> & Pick<DnsServers, 'servers'>> {
  const [found, slices] = await Promise.all([
    readDnsServers(objects, dns, signal),
    objects.list(DNS_SLICES, { signal }),
  ]);
  const { workloads, servers, service } = found;

  return {
    servers,
    unreadyWorkloads: workloads
      .map(stateOf)
      .filter(({ ready, desired }) => ready < desired)
      .toSorted((left, right) => left.name.localeCompare(right.name, 'en')),
    whyNoDns: whyNoDns(found, slices),
    ownDns: service && { service: nameOf(service), servers: servers.map(nameOf) },
  };
}

function stateOf(workload: LiveObject): UnreadyWorkload {
  const { kind, spec, status } = workload;
  const isDaemon = kind === 'DaemonSet';
  const desired = isDaemon ? (valueAt(status, 'desiredNumberScheduled') ?? 0) : (valueAt(spec, 'replicas') ?? 1);
  const ready = valueAt(status, isDaemon ? 'numberReady' : 'readyReplicas') ?? 0;
  const refusal = textAt(conditionOf(workload, 'ReplicaFailure'), 'message');

  return {
    kind,
    name: nameOf(workload),
    desired: Number(desired),
    ready: Number(ready),
    why: refusal && refusalText(refusal),
  };
}

/** `talosSlices` are the endpoints of the Service kube-dns. */
function whyNoDns(
  { servers: all, service, unserved }: DnsServers,
  talosSlices: readonly LiveObject[],
): string | undefined {
  if (unserved !== undefined) return `no DNS server has a Service at ${unserved}, the kubelet's \`clusterDNS\``;

  const servers = all.map(stateOf);
  // The endpoints of a Service may be written by hand, or be pods without a workload.
  if (service !== undefined && servers.length === 0) return undefined;

  const slices = service === undefined || nameOf(service) === DNS_SERVICE ? talosSlices : [];
  const endpoints = slices.flatMap((slice) => listAt(slice, 'endpoints'));
  if (endpoints.some((endpoint) => valueAt(endpoint, 'conditions', 'ready') !== false)) return undefined;
  if (servers.length === 0) return 'no DNS server is installed';

  const serving = servers.filter(({ ready }) => ready > 0);
  if (serving.length === 0) return `${servers[0]?.name} has no ready pod`;

  // The user's own server may have another Service.
  const needsService = slices.length > 0 && serving.every(({ name }) => name === 'kube-system/coredns');
  return needsService ? `the Service ${DNS_SERVICE} has no ready endpoint` : undefined;
}
