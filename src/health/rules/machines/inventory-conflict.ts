import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';

export const inventoryConflict: Rule = {
  id: 'inventory-conflict',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The machine does not match the cluster file',
  why: 'Its name, role or address belongs to another node, so Ichor changes nothing on it.',
  settings: [],
  remedy: 'Correct the cluster file.',
  fails: 'status',
  find: onAnyNode(
    ({ name, conflict }) =>
      conflict && { subject: `${conflict.rule}/${name}`, evidence: [conflict.message], remedy: conflict.hint },
  ),
};
