import type { Rule } from '../../rule.ts';
import { inCrashes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const controlPlaneBadArgument: Rule = {
  id: 'control-plane-bad-argument',
  component: 'control-plane',
  reads: ['symptoms'],
  restates: ['no-diagnostics'],
  title: 'A control plane component rejects an argument',
  why: 'An entry of its `extraArgs` is misspelt, has a wrong value, or does not exist in this version of Kubernetes.',
  setting:
    /^(cluster\.(apiServer|controllerManager|scheduler)|Kube(APIServer|ControllerManager|Scheduler)Config)\.extraArgs\./,
  remedy: [
    'Correct or remove the argument in the cluster file, and run ',
    conditional('ichor apply'),
    '. If it was set on the node by hand, run ',
    conditional('ichor apply --prune'),
    '. Both work while the Kubernetes API is down.',
  ],
  texts: {
    apiserver: [
      'unknown flag: --',
      'invalid argument … for … flag',
      'unrecognized feature gate',
      'cannot set feature gate',
      'enable-admission-plugins plugin … is unknown',
    ],
  },
  find: inCrashes(/^kube-/),
};
