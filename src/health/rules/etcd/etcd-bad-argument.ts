import type { Rule } from '../../rule.ts';
import { refusalsOf } from '../../refusals.ts';
import { thenApply } from '../../remedy.ts';
import { ETCD_ARGS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

export const etcdBadArgument: Rule = {
  id: 'etcd-bad-argument',
  component: 'etcd-member',
  reads: ['symptoms'],
  title: 'etcd rejects an argument',
  why: 'An entry of `cluster.etcd.extraArgs` is misspelt, has a wrong value, or does not exist in this version of etcd.',
  settings: ETCD_ARGS,
  remedy: [`Correct or remove the argument in ${THE_FILE}`, thenApply(), '.'],
  texts: { etcd: ['flag provided but not defined', 'invalid value … for flag', 'failed to verify flags'] },
  ...refusalsOf(/^etcd$/),
};
