/** Checks that pods can reach the name servers that the kubelet gives them. */
import { byRule } from '../../reference/rules/rules.ts';
import { clusterDnsOf, isInServiceRange } from '../cluster-dns.ts';
import type { Finding } from '../finding.ts';
import { isInside, isLinkLocal, parseIp } from '../ip.ts';
import { controlPlanes } from '../model.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const podDnsRule: ConfigRule = { name: "pods can reach the kubelet's name servers", check: checkClusterDns };

/** A node-local cache has a link-local address, and any other DNS server of the cluster is a Service. */
function checkClusterDns(cluster: ConfiguredCluster): readonly Finding[] {
  const [plane] = controlPlanes(cluster);
  const ofPlane = plane && cluster.configOf(plane)?.kubernetes;

  return cluster.nodes.flatMap((node) => {
    const config = cluster.configOf(node)?.kubernetes;
    if (config?.clusterDns === undefined) return [];

    // `check` does not know an address that comes from a variable.
    const hasVariable = cluster
      .patchesOf(node)
      .documents.some(({ value }) => /clusterDNS"?:[^\]]*\$\{/.test(JSON.stringify(value)));
    const dns = clusterDnsOf(ofPlane, [config]);
    const outside = dns.addresses.filter(
      (ip) =>
        parseIp(ip) !== undefined && !isInServiceRange(ip, dns) && !isLinkLocal(ip) && !isInside(ip, '169.254.0.0/16'),
    );
    if (hasVariable || outside.length === 0) return [];

    const problem = {
      ...byRule('cluster-dns-outside'),
      node: node.name,
      message: `pods on \`${node.name}\` would resolve names at ${outside.join(', ')}, which is neither in the Service range ${dns.serviceRanges.join(', ')} nor link-local`,
      hint: 'Remove `clusterDNS`, or set it to the address of the Service of your DNS server.',
    };

    return findingIn(cluster, problem, {
      node,
      config: [['machine', 'kubelet', 'clusterDNS'], ['clusterDNS']],
      spec: [['nodes', node.name]],
    });
  });
}
