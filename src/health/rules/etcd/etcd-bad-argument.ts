import type { Rule } from '../../rule.ts';
import { inCrashes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const etcdBadArgument: Rule = {
  id: 'etcd-bad-argument',
  component: 'etcd-member',
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'etcd rejects an argument',
  why: 'An entry of `cluster.etcd.extraArgs` is misspelt, has a wrong value, or does not exist in this version of etcd.',
  setting: /^(cluster\.etcd|Etcd\w*Config)\.extraArgs\./,
  remedy: [
    'Correct or remove the argument in the cluster file, and run ',
    conditional('ichor apply'),
    '. If it was set on the node by hand, run ',
    conditional('ichor apply --prune'),
    '.',
  ],
  texts: { etcd: ['flag provided but not defined', 'invalid value … for flag', 'failed to verify flags'] },
  find: inCrashes(/^etcd$/),
};
