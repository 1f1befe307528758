import type { Rule } from '../../rule.ts';
import { inCrashes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const etcdDataNewer: Rule = {
  id: 'etcd-data-newer',
  component: 'etcd-member',
  reads: ['symptoms'],
  finalFor: () => ['etcd'],
  title: 'etcd is older than its data',
  why: 'The node booted an earlier Talos after all members had run the newer etcd. The data is unchanged.',
  remedy: [
    'Do not wipe the node. Boot the newer Talos again. After a rollback, ',
    conditional('ichor rollback NODE'),
    ' does that.',
  ],
  texts: { etcd: ['Failed to validate schema', 'discovery failed … is not supported'] },
  find: inCrashes(/^etcd$/),
};
