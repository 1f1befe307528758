import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const etcdBlocksUpgrade: Rule = {
  id: 'etcd-blocks-upgrade',
  component: 'etcd',
  title: 'An unhealthy etcd member blocks the upgrade',
  why: 'Talos upgrades a control plane only while every member is healthy.',
  remedy: [inspect('ichor doctor'), ' shows which member is unhealthy. Repair or remove it first.'],
  texts: { other: ['all members must be healthy to perform an upgrade'] },
};
