import { dnsServiceName, isServedByCoreDns, hasActiveWorkload, serviceNamed } from '../../object-facts.ts';
import { nodeAt, onNodes } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional, thenApply } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';

export const podDnsMismatch = defineRule({
  id: 'pod-dns-mismatch',
  component: 'services',
  produces: ['pod-dns-fails', 'upstream-dns-fails', 'no-cluster-dns'],
  reads: ['objects', 'connections', 'system-workloads'],
  needs: ['services', 'ownDns'],
  uses: ['workloads', 'dnsZones'],
  title: "The kubelet's DNS settings do not match the cluster's DNS",
  why: 'The kubelet writes a name server and a domain into each new pod. Service names resolve only if CoreDNS serves that domain at that address.',
  settings: [
    'machine.kubelet.clusterDNS',
    'KubeletConfig.clusterDNS',
    ...kubeletConfig('clusterDNS'),
    ...kubeletArgs('cluster-dns'),
  ],
  afterwards: ' Pods that started meanwhile keep the wrong settings until they are recreated.',
  remedy: [
    "Correct the kubelet's `clusterDNS` or `clusterDomain`",
    thenApply(' and run '),
    ', or correct the Corefile with ',
    conditional('kubectl -n kube-system edit configmap coredns'),
    '.',
  ],
  find: onNodes(({ podDns }, evidence) => {
    if (podDns === undefined) return false;

    const { services, dnsZones } = evidence;
    const name = dnsServiceName(evidence);
    const [address] = serviceNamed(evidence, name)?.clusterIps ?? [];

    // Accept link-local addresses, since a node-local DNS cache listens on one.
    const isServed =
      podDns.servers.length === 0 ||
      podDns.servers.some(
        (ip) =>
          ip.startsWith('169.254.') ||
          nodeAt(evidence, ip) !== undefined ||
          services.some(
            ({ clusterIps, ports }) => clusterIps.includes(ip) && ports.some(({ port }) => port.startsWith('53/')),
          ),
      );
    if (address !== undefined && !isServed)
      return {
        remedy: [`Set the kubelet's \`clusterDNS\` to ${address} or remove it`, thenApply(), '.'],
        evidence: [`pods query ${podDns.servers.join(', ')}, but ${name.replace('kube-system/', '')} has ${address}`],
      };

    return (
      podDns.domain !== '' &&
      hasActiveWorkload(evidence, 'coredns') &&
      isServedByCoreDns(evidence) &&
      dnsZones?.includes(podDns.domain) === false && {
        subject: 'domain',
        settings: [
          ...kubeletConfig('clusterDomain'),
          ...kubeletArgs('cluster-domain'),
          'cluster.network.dnsDomain',
          'KubeNetworkConfig.dnsDomain',
        ],
        objects: { kinds: ['ConfigMap'], of: 'coredns' },
        evidence: [`the Corefile has no kubernetes plugin for ${podDns.domain}`],
      }
    );
  }),
});
