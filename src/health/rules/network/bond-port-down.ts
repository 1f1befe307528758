import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const bondPortDown: Rule = {
  id: 'bond-port-down',
  component: 'link',
  severity: 'warning',
  reads: ['node-state'],
  normalDuring: ['boot', 'run'],
  title: 'A port of a bond has no link',
  why: 'The bond keeps working until its last port fails too.',
  remedy: 'Check the cable and the switch port.',
  find: onNodes(({ bondPortsDown = [] }) => ({ evidence: bondPortsDown })),
};
