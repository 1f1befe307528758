import { groupBy } from '../../../base/node-names.ts';
import { withMore } from '../../combined-verdict.ts';
import { OUT_OF_SERVICE } from '../../object-facts.ts';
import { conditional, type Remedy } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { nodeNamed } from '../../search.ts';
import type { With } from '../../needs.ts';

/** It follows nothing, because its cure does not need the node back, and the fix of a consequence is not shown. */
export const podsOnDeadNode = defineRule({
  id: 'pods-on-dead-node',
  component: 'workloads',
  severity: 'warning',
  reads: ['observation', 'system-workloads'],
  needs: ['heldPods'],
  uses: ['localClaims'],
  normalDuring: ['run'],
  title: 'A node that is down holds pods with volumes',
  why: "Kubernetes cannot know that they have stopped. So it replaces no pod of a StatefulSet, and keeps the node's volumes attached.",
  remedy: remedyFor('NODE'),
  texts: { assumed: ['Multi-Attach error'] },
  find: (evidence) =>
    [...groupBy(movablePods(evidence), ({ node }) => node)].map(([node, pods]) => ({
      node: nodeNamed(evidence, node),
      evidence: pods.map(({ name }) => `pod ${name}`),
      summary: (nodes) =>
        `Kubernetes moves no pod of a StatefulSet, and no volume, off ${nodes}: ${withMore(pods[0].name, pods.length)}`,
      remedy: remedyFor(node),
    })),
});

/** The taint frees no pod with a node-local PVC. `volumes-on-dead-node` names those. */
function movablePods({ heldPods, localClaims }: With<'heldPods' | 'localClaims'>) {
  return heldPods.filter(({ claims = [] }) => !localClaims.some(({ claim }) => claims.includes(claim)));
}

function remedyFor(node: string): Remedy {
  return [
    'Make sure that the machine is off: if it still runs, two pods write to one volume and corrupt it. Only then run ',
    conditional('kubectl taint node', node, `${OUT_OF_SERVICE}=nodeshutdown:NoExecute`),
    '. The pods then start elsewhere, unless their volume is local. When the machine is back, run ',
    conditional('kubectl taint node', node, `${OUT_OF_SERVICE}-`),
    '.',
  ];
}
