import type { Rule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const kubeconfigMissing: Rule = {
  id: 'kubeconfig-missing',
  component: 'client',
  title: 'kubectl or Helm on this computer has no cluster configured',
  why: 'Without a kubeconfig that has a current context, they connect to localhost:8080.',
  remedy: ['Once the cluster runs, run ', conditional('ichor kubeconfig'), ', and check `KUBECONFIG`.'],
  texts: {
    other: [
      'Kubernetes cluster unreachable … localhost:8080',
      'The connection to the server localhost:8080 was refused',
      'localhost:8080/api?timeout',
    ],
  },
};
