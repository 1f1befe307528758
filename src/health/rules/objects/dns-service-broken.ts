import { dnsServiceName, DNS_SERVICE, nodesBehind, serviceNamed, whyNoEndpoint, COREDNS } from '../../object-facts.ts';
import { onCluster, OWN_FAULT } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const dnsServiceBroken = defineRule({
  id: 'dns-service-broken',
  component: 'services',
  follows: ['machine', 'images', 'kubelet', 'manifests', 'permissions', 'controllers', 'cni', 'workloads'],
  reads: ['objects'],
  needs: ['services', 'workloads', 'ownDns'],
  normalDuring: ['boot', 'run'],
  isOfObject: true,
  title: 'The Service kube-dns does not route to CoreDNS',
  why: 'Pods send every DNS query to this Service, so they cannot resolve any name.',
  objects: { kinds: ['Service', 'Deployment'], of: 'coredns' },
  remedy: [
    'Run ',
    conditional('kubectl -n kube-system edit service kube-dns'),
    ". Talos's default Service has the selector k8s-app=kube-dns, and the port and target port 53.",
  ],
  find: onCluster((evidence) => {
    const name = dnsServiceName(evidence);
    const service = serviceNamed(evidence, name);
    if (service === undefined) return false;

    const udp = service.ports.find(({ port }) => port === '53/UDP');
    const hasPods = evidence.workloads.some((one) => one.name === 'coredns' && one.ready > 0);
    const isMiswired = udp?.isDeclared !== true || (hasPods && service.podNodes.length === 0);

    return {
      ...(isMiswired && OWN_FAULT),
      workloads: evidence.ownDns?.servers ?? [COREDNS],
      ...(name !== DNS_SERVICE && {
        message: `The DNS Service ${name} does not route to its pods`,
        objects: { kinds: [] },
        remedy: [
          'Correct its selector and ports with ',
          conditional('kubectl -n', name.replace(/\/.*/, ''), 'edit', 'service', name.replace(/.*\//, '')),
          '.',
        ],
      }),
      involves: nodesBehind(evidence, name),
      evidence: [
        whyNoEndpoint(evidence, name) ?? [],
        udp === undefined ? 'it has no port 53/UDP' : [],
        udp?.isDeclared === false ? `its target port is ${udp.target}, which its pods do not have` : [],
      ].flat(),
    };
  }),
});
