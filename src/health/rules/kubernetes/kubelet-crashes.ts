import type { Rule } from '../../rule.ts';
import { crashLoopsOf, onNodes, serviceOf } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { KUBELET } from '../settings.ts';

export const kubeletCrashes: Rule = {
  id: 'kubelet-crashes',
  component: 'kubelet',
  follows: ['disk', 'runtime', 'kubelet'],
  reads: ['symptoms'],
  title: 'The kubelet keeps crashing',
  why: 'The last line of its log usually gives the reason.',
  settings: KUBELET,
  remedy: [inspect('ichor logs NODE kubelet'), ' shows its log. Correct any rejected setting.'],
  renews: 'kubelet',
  find: onNodes((node) => serviceOf(node, 'kubelet')?.state !== 'Failed' && crashLoopsOf(node, /^kubelet$/)),
};
