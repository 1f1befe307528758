/** Only Talos' own reset takes a node out of the discovery service. After any other wipe, KubeSpan may route to the node's former identity. */
import { enablesKubeSpan } from '../../observe/facts/rotation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { NodeSpec } from '../../spec/model.ts';
import { findingAboutNode } from '../core/step/node-finding.ts';

/** The warning for a node that is wiped without a reset, and comes back with `config`. */
export function stalePeerFindings(node: NodeSpec, config: string): readonly Finding[] {
  if (!enablesKubeSpan(config)) return [];
  return [
    findingAboutNode(node, {
      ...byRule('kubespan-stale-peer'),
      message: `${node.name} is wiped without a reset, so KubeSpan may send its traffic to its previous identity for up to 30 minutes`,
      hint: 'The discovery service drops that identity automatically. If the run times out first, run it again afterwards.',
    }),
  ];
}
