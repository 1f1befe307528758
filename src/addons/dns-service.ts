/** Finds the cluster's DNS among objects, rendered or live. */
import { listField } from '../base/record.ts';
import { WORKLOADS } from '../kubernetes/addons/manifests.ts';
import { isDnsServer } from '../kubernetes/addons/observe.ts';
import { map, objects as objectsIn } from '../kubernetes/objects.ts';
import type { Manifest } from '../kubernetes/port.ts';
import { isInServiceRange, type ClusterDns } from '../spec/cluster-dns.ts';
import { canonicalIp, parseIp } from '../spec/ip.ts';

/**
 * True if one of the objects is the Service at an address that pods ask. No Service can have an address outside the Service range, where a
 * node-local cache listens, so for such an address any DNS server counts.
 */
export function servesClusterDns(objects: readonly Manifest[], dns: ClusterDns): boolean {
  const ofServices = dns.addresses.filter((ip) => isInServiceRange(ip, dns));
  if (objects.filter(isDnsService).some((one) => clusterIpsOf(one).some((ip) => ofServices.includes(ip)))) return true;
  const isServer = (one: Manifest): boolean => (WORKLOADS.has(one.kind) && isDnsServer(one)) || isDnsService(one);
  return ofServices.length < dns.addresses.length && objects.some(isServer);
}

export function isDnsService(object: Manifest): boolean {
  return object.kind === 'Service' && objectsIn(map(object, 'spec')['ports']).some(({ port }) => port === 53);
}

/** Empty for a headless Service, and for one that leaves its address to Kubernetes. */
export function clusterIpsOf(service: Manifest): readonly string[] {
  const spec = map(service, 'spec');
  const written = [spec['clusterIP'], ...listField(spec, 'clusterIPs')].map(String);
  return [...new Set(written.filter((ip) => parseIp(ip) !== undefined).map(canonicalIp))];
}
