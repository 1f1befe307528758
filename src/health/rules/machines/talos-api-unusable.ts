import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { asUnreachable } from '../unreachable.ts';

const REMEDY =
  'A node that has just started needs a minute. If this persists, check its console. Talos may be hung, or another program may use the port. A reboot often fixes it.';

export const talosApiUnusable: Rule = {
  id: 'talos-api-unusable',
  component: 'machine',
  reads: ['observation'],
  title: 'The machine is reachable, but its Talos API does not work',
  why: "The node's clock differs too much from this computer's, the node is overloaded, or another program uses the port.",
  remedy: REMEDY,
  find: onAnyNode(
    (node, evidence) =>
      node.reached.kind === 'unreachable' &&
      node.reached.ports?.some(({ state }) => state === 'open') === true && {
        ...asUnreachable(node, evidence, REMEDY),
        evidence: [node.reached.why],
      },
  ),
};
