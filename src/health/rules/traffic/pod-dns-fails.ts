import { failedTests } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { FIREWALL, POD_OBJECTS } from '../settings.ts';

export const podDnsFails: Rule = {
  id: 'pod-dns-fails',
  component: 'lookups',
  follows: ['link', 'peers', 'manifests', 'permissions', 'cni', 'pod-traffic', 'workloads', 'services'],
  reads: ['probe'],
  title: 'Pods cannot resolve Service names',
  why: "Their queries do not reach CoreDNS, or CoreDNS does not know the cluster's names.",
  settings: FIREWALL,
  objects: { kinds: [...POD_OBJECTS, 'Service'], of: 'coredns' },
  remedy: 'Check the Corefile, and any network policies or firewalls that filter UDP port 53.',
  find: failedTests({ dns: 'a pod cannot resolve the name of a new Service' }),
};
