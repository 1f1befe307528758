import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { conditional } from '../../remedy.ts';
import { THE_FILE } from '../../file-terms.ts';

export const nodeLeftOver: Rule = {
  id: 'node-left-over',
  component: 'node',
  severity: 'warning',
  reads: ['observation'],
  title: 'Kubernetes has a Node that is not in the cluster file',
  why: 'Talos never deletes Nodes. A Node stays behind when a machine is removed or its hostname changes.',
  settings: [],
  remedy: ['Remove the Node with ', conditional('ichor remove NAME'), `, or add it to ${THE_FILE}.`],
  find: inFindings('node-unnamed'),
};
