import type { Rule } from '../../rule.ts';
import { cure } from '../../remedy.ts';

export const kubeconfigExpired: Rule = {
  id: 'kubeconfig-expired',
  component: 'client',
  title: 'The API server rejects your kubeconfig',
  why: 'Its certificate has expired, or belongs to a CA that the cluster no longer has.',
  remedy: ['Run ', cure('ichor kubeconfig'), '.'],
  texts: { other: ['You must be logged in to the server'] },
};
