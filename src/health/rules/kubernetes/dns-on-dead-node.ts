import { cure } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { nodeObjectOf, onCluster } from '../../search.ts';

/** It follows nothing, because its cure does not need the node back, and the fix of a consequence is not shown. */
export const dnsOnDeadNode = defineRule({
  id: 'dns-on-dead-node',
  component: 'lookups',
  produces: [],
  reads: ['observation', 'system-workloads'],
  needs: ['dnsPlacement'],
  title: 'All DNS pods are on a node that is down',
  why: 'Pods cannot resolve names until Kubernetes replaces the DNS pods, after about five minutes.',
  remedy: 'Delete the pods. Their replacements start on other nodes at once.',
  find: onCluster(({ dnsPlacement, nodes }) => {
    if (dnsPlacement === undefined) return false;

    const { namespace, pods, freeNodes } = dnsPlacement;
    const down: readonly string[] = nodes.filter(({ reached }) => reached.kind === 'unreachable').map(nodeObjectOf);
    if (freeNodes.length === 0 || pods.some(({ node = '', isReady }) => isReady || !down.includes(node))) return false;

    // Without `--wait=false`, kubectl waits until the dead node confirms that the pods have stopped.
    const command = cure('kubectl -n', namespace, 'delete', 'pod', ...pods.map(({ name }) => name), '--wait=false');
    return {
      summary: () => 'All DNS pods are on a node that is down, so pods cannot resolve names.',
      evidence: pods.map(({ name, node }) => `pod ${name} is on ${node}`),
      remedy: ['To move them now, run ', command, '.'],
    };
  }),
});
