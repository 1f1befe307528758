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
  title: 'Pods with volumes are stuck on a node that is down',
  why: "Kubernetes cannot confirm that the pods have stopped. It does not replace StatefulSet pods or detach the node's volumes.",
  remedy: remedyFor('NODE'),
  texts: { assumed: ['Multi-Attach error'] },
  find: (evidence) =>
    [...groupBy(movablePods(evidence), ({ node }) => node)].map(([node, pods]) => ({
      node: nodeNamed(evidence, node),
      evidence: pods.map(({ name }) => `pod ${name}`),
      summary: (nodes) =>
        `Pods are stuck on ${nodes}, so their replacements cannot start: ${withMore(pods[0].name, pods.length)}`,
      remedy: remedyFor(node),
    })),
});

/** The taint frees no pod with a node-local PVC. `volumes-on-dead-node` names those. */
function movablePods({ heldPods, localClaims }: With<'heldPods' | 'localClaims'>) {
  return heldPods.filter(({ claims = [] }) => !localClaims.some(({ claim }) => claims.includes(claim)));
}

function remedyFor(node: string): Remedy {
  return [
    'First make sure that the machine is off, or two pods may write to one volume and corrupt it. Then run ',
    conditional('kubectl taint node', node, `${OUT_OF_SERVICE}=nodeshutdown:NoExecute`),
    '. The pods then start elsewhere, unless their volume is local. When the machine is back, run ',
    conditional('kubectl taint node', node, `${OUT_OF_SERVICE}-`),
    '.',
  ];
}
