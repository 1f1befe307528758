import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { asUnreachable } from '../unreachable.ts';

const REMEDY =
  'A node that has just started needs a minute. If this persists, read its console: Talos may hang, or something else may listen there. A reboot often fixes it.';

export const talosApiUnusable: Rule = {
  id: 'talos-api-unusable',
  component: 'machine',
  reads: ['observation'],
  title: 'The machine answers, but no Talos API session can be opened',
  why: 'The clocks of the node and of this computer are too far apart for the certificates, the node is overloaded, or another program has the port.',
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
