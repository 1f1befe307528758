/** Finds which workloads lack ready pods, and whether anything serves the cluster's DNS. */
import type { DnsServers } from '../cluster-dns.ts';
import type { KubernetesFacts, UnreadyWorkload } from '../evidence.ts';
import { COREDNS, DNS_SERVICE, refusalText } from '../object-facts.ts';
import type { KubernetesReading } from './system-workloads.ts';
import { listKind } from '../../kubernetes/kinds/kind.ts';
import { namespacedName, conditionOf } from '../../kubernetes/kinds/fields.ts';
import { ENDPOINT_SLICES, readyEndpoints, type EndpointSlice } from '../../kubernetes/kinds/services.ts';
import { podCounts, type WorkloadObject } from '../../kubernetes/kinds/workloads.ts';

const DNS_SLICES = { namespace: 'kube-system', labelSelector: 'kubernetes.io/service-name=kube-dns' };

export function systemWorkloadsOf(workloads: readonly WorkloadObject[]): KubernetesFacts['workloads'] {
  return workloads
    .filter(({ kind, metadata }) => metadata.namespace === 'kube-system' && kind !== 'StatefulSet')
    .map((workload) => ({ name: workload.metadata.name, ...podCounts(workload) }));
}

export function unreadyWorkloadsOf(workloads: readonly WorkloadObject[]): readonly UnreadyWorkload[] {
  return workloads
    .map(stateOf)
    .filter(({ ready, desired }) => ready < desired)
    .toSorted((left, right) => left.name.localeCompare(right.name, 'en'));
}

function stateOf(workload: WorkloadObject): UnreadyWorkload {
  const refusal = conditionOf(workload, 'ReplicaFailure')?.message;
  const why = refusal ? refusalText(refusal) : undefined;

  return { kind: workload.kind, name: namespacedName(workload), ...podCounts(workload), why };
}

export function ownDnsOf({ service, servers }: DnsServers): KubernetesFacts['ownDns'] {
  return service && { service: namespacedName(service), servers: servers.map(namespacedName) };
}

export async function readWhyNoDns(
  { session, signal }: KubernetesReading,
  finding: Promise<DnsServers>,
): Promise<string | undefined> {
  const [found, slices] = await Promise.all([
    finding,
    listKind(session.objects, ENDPOINT_SLICES, { signal }, DNS_SLICES),
  ]);

  return whyNoDns(found, slices);
}

/** `talosSlices` are the endpoints of the Service kube-dns. */
function whyNoDns(
  { servers: all, service, unserved }: DnsServers,
  talosSlices: readonly EndpointSlice[],
): string | undefined {
  if (unserved !== undefined) return `no DNS server has a Service at ${unserved}, the kubelet's \`clusterDNS\``;

  const servers = all.map(stateOf);
  // The endpoints of a Service may be written by hand, or be pods without a workload.
  if (service !== undefined && servers.length === 0) return undefined;

  const slices = service === undefined || namespacedName(service) === DNS_SERVICE ? talosSlices : [];
  if (readyEndpoints(slices).length > 0) return undefined;
  if (servers.length === 0) return 'no DNS server is installed';

  const serving = servers.filter(({ ready }) => ready > 0);
  if (serving.length === 0) return `${servers[0]?.name} has no ready pod`;

  // The user's own server may have another Service.
  const needsService = slices.length > 0 && serving.every(({ name }) => name === COREDNS);
  return needsService ? `the Service ${DNS_SERVICE} has no ready endpoint` : undefined;
}
