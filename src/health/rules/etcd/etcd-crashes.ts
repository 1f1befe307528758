import type { Rule } from '../../rule.ts';
import { crashLoopsOf, onNodes } from '../../search.ts';
import { inspect } from '../../remedy.ts';
import { ETCD_ARGS } from '../settings.ts';

export const etcdCrashes: Rule = {
  id: 'etcd-crashes',
  component: 'etcd-member',
  follows: ['disk', 'etcd-member'],
  reads: ['symptoms'],
  title: 'etcd keeps crashing',
  why: 'The last line of its log usually gives the reason.',
  settings: ETCD_ARGS,
  remedy: [inspect('ichor logs NODE etcd'), ' shows its log. Correct any rejected setting.'],
  renews: 'etcd',
  find: onNodes((node) => crashLoopsOf(node, /^etcd$/)),
};
