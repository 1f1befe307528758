import { podToMove } from '../../dns-placement.ts';
import { cure } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';

export const dnsOnOneNode = defineRule({
  id: 'dns-on-one-node',
  component: 'upkeep',
  reads: ['system-workloads'],
  needs: ['dnsPlacement'],
  severity: 'warning',
  title: 'All DNS pods run on one node',
  why: 'If that node fails, DNS is down for about five minutes. Kubernetes does not move running pods to nodes that join later.',
  remedy: 'Delete one of the pods. Its replacement starts on another node.',
  find: onCluster(({ dnsPlacement: placement, run }) => {
    const pod = placement && podToMove(placement);

    // The drains of a run are still moving pods.
    if (placement === undefined || pod === undefined || run !== undefined) return false;

    return {
      summary: () => `All DNS pods run on ${pod.node}, so DNS fails if that node goes down.`,
      evidence: placement.pods.map(({ name, node }) => `pod ${name} runs on ${node}`),
      remedy: [
        'Run ',
        cure('kubectl -n', placement.namespace, 'delete', 'pod', pod.name),
        '. Its replacement starts on another node, and DNS keeps working.',
      ],
    };
  }),
});
