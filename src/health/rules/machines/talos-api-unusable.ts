import { optional } from '../../../base/record.ts';
import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';

export const talosApiUnusable: Rule = {
  id: 'talos-api-unusable',
  part: 'machine',
  title: 'The machine answers, but no session with its Talos API comes about',
  why: 'The clocks of the node and of this computer are too far apart for the certificates, the node is overloaded, or another program has the port.',
  remedy: "Compare the clocks first. Then read the node's console.",
  find: onAnyNode(
    ({ reached }) =>
      reached.kind === 'unreachable' &&
      reached.ports?.some(({ state }) => state === 'open') === true && {
        evidence: [reached.why],
        ...optional('remedy', reached.hint),
      },
  ),
};
