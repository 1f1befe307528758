import { describePort } from '../../../lifecycle/facts/port-state.ts';
import { optional } from '../../../base/record.ts';
import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';

export const nodeDown: Rule = {
  id: 'node-down',
  part: 'machine',
  title: 'The node does not answer',
  why: 'Nothing answers at its address: the machine is off, has no link, hangs before Talos starts, or has another address.',
  remedy:
    'Check power and cable, then its console. `ichor discover` lists the machines of the subnet, and `--at NODE=IP` reaches one elsewhere.',
  find: onAnyNode(
    ({ reached }) =>
      reached.kind === 'unreachable' &&
      reached.ports?.some(({ state }) => state === 'refused' || state === 'open') !== true && {
        evidence: reached.ports?.map(describePort) ?? [reached.why],
        ...optional('remedy', reached.hint),
      },
  ),
};
