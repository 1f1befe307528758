/** A stand-in for the DNS server that the owner of a cluster without Talos' CoreDNS installs. */
import type { Turn } from '../machine/turn.ts';
import { dnsService, podDnsOf } from './dns-address.ts';
import { parseObjectPath } from './kinds.ts';
import { writeObject } from './written-objects.ts';

export function installOwnDns(turn: Turn): void {
  const path = parseObjectPath('/apis/apps/v1/namespaces/kube-system/deployments/dns');
  const labels = { 'k8s-app': 'kube-dns' };
  const pod = { tolerations: [{ operator: 'Exists' }], containers: [{ name: 'dns', image: 'simulated/dns' }] };
  const deployment = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'dns', namespace: 'kube-system', labels },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  };
  if (path !== undefined) writeObject(turn, path, JSON.stringify(deployment));
  const { address, isOfService } = podDnsOf(turn.world);
  const servicePath = parseObjectPath('/api/v1/namespaces/kube-system/services/dns');
  const service = dnsService('dns', 'kube-system', labels, isOfService ? address : undefined);
  if (servicePath !== undefined) writeObject(turn, servicePath, JSON.stringify(service));
}
