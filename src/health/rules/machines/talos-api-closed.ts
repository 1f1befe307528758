import { describePort } from '../../../observe/facts/port-state.ts';
import type { Rule } from '../../rule.ts';
import { namesOf, onAnyNode, planesOf } from '../../search.ts';

export const talosApiClosed: Rule = {
  id: 'talos-api-closed',
  part: 'talos-api',
  follows: ['machine', 'link', 'time', 'peers'],
  title: 'The machine is up, but its Talos API does not listen',
  why: 'A worker starts its API only after a control plane has signed its certificate (port 50001), and with a correct clock. A machine that is still booting looks the same.',
  remedy:
    "Bring a control plane up first, and let the node reach its port 50001. If that is so, read the node's console.",
  find: onAnyNode(
    ({ reached, isControlPlane }, evidence) =>
      reached.kind === 'unreachable' && {
        evidence: (reached.ports ?? []).filter(({ state }) => state === 'refused').map(describePort),
        involves: isControlPlane ? [] : namesOf(planesOf(evidence)),
      },
  ),
};
