import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const etcdSplit: Rule = {
  id: 'etcd-split',
  component: 'etcd',
  reads: ['observation'],
  title: 'The control planes form separate etcd clusters',
  why: 'More than one control plane was bootstrapped. Each etcd cluster holds different Kubernetes objects.',
  remedy: 'Keep the etcd cluster that has your data, and reset the other control planes.',
  texts: { etcd: ['cluster ID mismatch'] },
  find: inFindings('separate-etcds'),
};
