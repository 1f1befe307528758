import { DNS_SERVICE, hasActiveWorkload, serviceNamed } from '../../object-facts.ts';
import { nodeAt, onNodes } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const podDnsMismatch: Rule = {
  id: 'pod-dns-mismatch',
  component: 'services',
  reads: ['objects', 'connections', 'system-workloads'],
  normalDuring: ['boot'],
  title: "The kubelet's DNS settings do not match the cluster's DNS",
  why: 'The kubelet writes a name server and a domain into each new pod. Names of Services resolve only if CoreDNS serves that domain at that address.',
  setting: /\bclusterDNS\b/,
  remedy: [
    "Correct the kubelet's `clusterDNS` and run ",
    conditional('ichor apply'),
    ', or correct the Corefile with ',
    conditional('kubectl -n kube-system edit configmap coredns'),
    '.',
  ],
  find: onNodes(({ podDns }, evidence) => {
    if (podDns === undefined || !hasActiveWorkload(evidence, 'coredns')) return false;
    const { services = [], dnsZones } = evidence.kubernetes ?? {};
    const [address] = serviceNamed(evidence, DNS_SERVICE)?.clusterIps ?? [];
    // Accept link-local addresses, since a node-local DNS cache listens on one.
    const isServed = podDns.servers.some(
      (ip) =>
        ip.startsWith('169.254.') ||
        nodeAt(evidence, ip) !== undefined ||
        services.some(({ clusterIps }) => clusterIps.includes(ip)),
    );
    return {
      evidence: [
        address === undefined || isServed ? [] : `pods ask ${podDns.servers.join(', ')}, and kube-dns has ${address}`,
        podDns.domain !== '' && dnsZones?.includes(podDns.domain) === false
          ? `the Corefile has no kubernetes plugin for ${podDns.domain}`
          : [],
      ].flat(),
    };
  }),
};
