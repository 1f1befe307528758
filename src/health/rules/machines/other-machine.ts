import type { Rule } from '../../rule.ts';
import { combineFinders, inFindings, onAnyNode } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const otherMachine: Rule = {
  id: 'other-machine',
  component: 'machine',
  reads: ['observation'],
  title: "Another machine has the node's address",
  why: 'Its MAC, UUID or serial number differs from the cluster file. The address is used twice, or the file has a typo.',
  settings: [],
  remedy: [
    inspect('ichor discover'),
    ` shows which machine has which address. Free the address, or correct the node's identity in ${THE_FILE}.`,
  ],
  find: combineFinders(
    onAnyNode(({ reached }) => reached.kind === 'mistaken' && { evidence: [`${reached.address}: ${reached.why}`] }),
    inFindings('address-taken'),
  ),
};
