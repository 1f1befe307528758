import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const etcdSplit: Rule = {
  id: 'etcd-split',
  part: 'etcd',
  reads: ['observation'],
  title: 'The control planes form separate etcd clusters',
  why: 'More than one was bootstrapped. Each serves its own Kubernetes, with other objects.',
  remedy: 'Keep the one with your data, and reset the others.',
  texts: { etcd: ['cluster ID mismatch'] },
  find: inFindings('separate-etcds'),
};
