import type { Rule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { whyTroubled } from '../../object-facts.ts';
import { conditional, cure, inspect } from '../../remedy.ts';

export const corednsDown: Rule = {
  id: 'coredns-down',
  component: 'workloads',
  follows: [
    'machine',
    'images',
    'kubelet',
    'control-plane',
    'api',
    'manifests',
    'permissions',
    'controllers',
    'cni',
    'node',
    'admission',
  ],
  reads: ['system-workloads'],
  restates: ['coredns'],
  normalDuring: ['boot', 'run'],
  title: 'No CoreDNS pod is ready',
  why: 'Pods cannot resolve any name, not even those of services.',
  objects: { kinds: ['Deployment'], of: 'coredns' },
  remedy: [inspect('kubectl -n kube-system describe deployment coredns'), ' shows why.'],
  find: onCluster(({ kubernetes, nodes }) => {
    const dns = kubernetes?.workloads.find(({ name }) => name === 'coredns');
    if (dns?.ready !== 0) return false;
    const pods = (kubernetes?.pods ?? []).filter(({ name }) => name.startsWith('kube-system/coredns-'));
    const reasons = pods.map((pod) => `pod ${pod.name}: ${condenseMessage(whyTroubled(pod))}`);
    return {
      involves: namesOf(nodes),
      evidence: [`0 of ${dns.desired} replicas are ready`, ...reasons],
      ...(dns.desired === 0 && {
        remedy: ['Run ', cure('kubectl -n kube-system scale deployment coredns --replicas=2'), '.'],
      }),
      ...(reasons.some((line) => /Corefile|plugin\/loop/.test(line)) && {
        objects: { kinds: ['ConfigMap'], of: 'coredns' as const },
        remedy: ['Correct the Corefile with ', conditional('kubectl -n kube-system edit configmap coredns'), '.'],
      }),
    };
  }),
};
