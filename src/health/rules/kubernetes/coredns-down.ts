import { defineRule } from '../../rule.ts';
import { namesOf, onCluster, OWN_FAULT } from '../../search.ts';
import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { whyTroubled, COREDNS, isDecidedRefusal, isServedByCoreDns } from '../../object-facts.ts';
import { conditional, cure, inspect } from '../../remedy.ts';

export const corednsDown = defineRule({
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
  needs: ['workloads', 'ownDns'],
  uses: ['pods', 'unreadyWorkloads'],
  normalDuring: ['boot', 'run'],
  title: 'No CoreDNS pod is ready',
  why: 'Pods cannot resolve any name, including Service names.',
  objects: { kinds: ['Deployment'], of: 'coredns' },
  remedy: [
    inspect('kubectl -n kube-system describe deployment coredns'),
    ' shows why. Fix the cause, and run ',
    conditional('kubectl -n kube-system rollout restart deployment coredns'),
    '.',
  ],
  find: onCluster((evidence) => {
    const { workloads, unreadyWorkloads, nodes } = evidence;
    const dns = workloads.find(({ name }) => name === 'coredns');
    if (dns?.ready !== 0 || !isServedByCoreDns(evidence)) return false;

    const pods = evidence.pods.filter(({ name }) => name.startsWith('kube-system/coredns-'));
    const reasons = pods.map((pod) => `pod ${pod.name}: ${condenseMessage(whyTroubled(pod))}`);
    const refusal = unreadyWorkloads.find(({ name }) => name === COREDNS)?.why;
    const found = {
      involves: namesOf(nodes),
      workloads: [COREDNS],
      evidence: [`0 of ${dns.desired} replicas are ready${refusal === undefined ? '' : `: ${refusal}`}`, ...reasons],
    };
    if (dns.desired === 0)
      return {
        ...found,
        ...OWN_FAULT,
        isOfObject: true,
        remedy: ['Run ', cure('kubectl -n kube-system scale deployment coredns --replicas=2'), '.'],
      };

    if (reasons.some((line) => /Corefile|plugin\/loop/.test(line)))
      return {
        ...found,
        ...OWN_FAULT,
        objects: { kinds: ['ConfigMap'], of: 'coredns' },
        remedy: ['Correct the Corefile with ', conditional('kubectl -n kube-system edit configmap coredns'), '.'],
      };

    return refusal !== undefined && isDecidedRefusal(refusal)
      ? { ...found, follows: ['admission'], normalDuring: [] }
      : found;
  }),
});
