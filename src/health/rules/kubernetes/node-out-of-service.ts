import { OUT_OF_SERVICE } from '../../object-facts.ts';
import { cure, type Remedy } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { nodeObjectOf, onNodes } from '../../search.ts';

export const nodeOutOfService = defineRule({
  id: 'node-out-of-service',
  component: 'node',
  produces: ['pod-unschedulable', 'gpu-not-offered', 'coredns-down', 'no-cluster-dns', 'agent-skips-nodes'],
  reads: ['observation', 'system-workloads'],
  needs: ['outOfService'],
  fails: 'status',
  title: 'The node is back, and still has the out-of-service taint',
  why: 'Somebody set the taint while the machine was down. It keeps pods off the node, and Kubernetes never removes it.',
  remedy: remedyFor('NODE'),
  find: onNodes(({ name, facts }, { outOfService }) => {
    const own = nodeObjectOf({ name, facts });
    return (
      outOfService.includes(own) && {
        evidence: [OUT_OF_SERVICE],
        remedy: remedyFor(own),
      }
    );
  }),
});

function remedyFor(node: string): Remedy {
  return ['Run ', cure('kubectl taint node', node, `${OUT_OF_SERVICE}-`), '.'];
}
