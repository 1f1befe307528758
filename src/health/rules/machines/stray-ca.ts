import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const strayCa: Rule = {
  id: 'stray-ca',
  component: 'bundle',
  severity: 'warning',
  reads: ['observation'],
  title: 'Nodes accept a CA that is in neither the secrets bundle nor the cluster file',
  why: 'A rotation from another checkout is running, or was abandoned. The private key of that CA gives access to the cluster.',
  remedy: [
    'Finish that rotation with the secrets bundle of that checkout, or drop the CA with ',
    conditional('ichor rotate'),
    '.',
  ],
  find: inFindings('stray-ca'),
};
