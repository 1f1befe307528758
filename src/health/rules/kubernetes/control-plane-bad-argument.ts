import type { Rule } from '../../rule.ts';
import { refusalsOf } from '../../refusals.ts';
import { thenApply } from '../../remedy.ts';
import { API_SERVER, CONTROLLER_MANAGER, SCHEDULER, staticPodSettings } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

const REFUSALS = refusalsOf(/^kube-/);

export const controlPlaneBadArgument: Rule = {
  id: 'control-plane-bad-argument',
  component: 'control-plane',
  reads: ['symptoms'],
  title: 'A control plane component rejects an argument',
  why: 'An entry of its `extraArgs` is misspelt, has a wrong value, or does not exist in this version of Kubernetes.',
  settings: [...API_SERVER, ...CONTROLLER_MANAGER, ...SCHEDULER],
  remedy: [
    `Correct or remove the argument in ${THE_FILE}`,
    thenApply(),
    '. This works even while the Kubernetes API is down.',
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
  finalFor: REFUSALS.finalFor,
  find: (evidence, matches) =>
    REFUSALS.find(evidence, matches).map((one) => ({
      ...one,
      settings: staticPodSettings(one.evidence),
      ...(!one.evidence.some((line) => line.startsWith('kube-apiserver')) && {
        produces: ['controllers', 'coredns-down', 'health'],
      }),
    })),
};
