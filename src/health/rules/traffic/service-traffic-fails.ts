import { failedTests } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { FIREWALL, POD_OBJECTS } from '../settings.ts';

export const serviceTrafficFails: Rule = {
  id: 'service-traffic-fails',
  component: 'services',
  follows: ['link', 'peers', 'api', 'manifests', 'permissions', 'controllers', 'endpoint', 'cni', 'pod-traffic'],
  reads: ['probe'],
  title: 'Pods cannot reach Services',
  why: 'kube-proxy, or the CNI that replaces it, has not programmed the node, or a firewall drops the traffic.',
  settings: FIREWALL,
  objects: { kinds: POD_OBJECTS, of: 'kube-proxy' },
  remedy: "Read the log of kube-proxy or of the CNI's agent on NODE, and restart that pod.",
  find: failedTests({
    service: 'a pod gets no answer from a new Service',
    api: 'a pod cannot connect to the Service default/kubernetes',
  }),
};
