import type { Rule } from '../../rule.ts';
import { refusalsOf } from '../../refusals.ts';
import { thenApply } from '../../remedy.ts';
import { combineFinders, lastQuotedLines, logSinceChange, onNodes } from '../../search.ts';
import { KUBELET_OPTIONS } from '../settings.ts';
import { THE_FILE } from '../../file-terms.ts';

const REFUSALS = refusalsOf(/^kubelet$/);
const SPEC_ERROR = /KubeletSpecController.*"(error (?:merging arguments|creating kubelet configuration): .*)"/;

/** Talos accepts such a config, but derives no kubelet from it. The old kubelet runs on, and none starts after a reboot. */
const refusedByTalos = onNodes((node) => {
  const errors = logSinceChange(node, 'controller-runtime').flatMap((line) => SPEC_ERROR.exec(line)?.[1] ?? []);
  return { evidence: lastQuotedLines(errors, 1).map((error) => `Talos cannot configure the kubelet: ${error}`) };
});

export const kubeletBadSetting: Rule = {
  id: 'kubelet-bad-setting',
  component: 'kubelet',
  reads: ['symptoms'],
  title: 'The kubelet rejects a setting',
  why: 'An entry of its `extraArgs` or `extraConfig` is misspelt, has a wrong value, or does not exist in this version of Kubernetes.',
  settings: KUBELET_OPTIONS,
  remedy: [`Correct or remove the setting in ${THE_FILE}`, thenApply(), '.'],
  texts: {
    kubelet: [
      'failed to parse kubelet flag',
      'invalid argument … for … flag',
      'failed to validate kubelet configuration',
      'invalid Node Allocatable configuration',
      'failed to load kubelet config file',
      'unrecognized feature gate',
      'cannot set feature gate',
    ],
  },
  finalFor: REFUSALS.finalFor,
  find: combineFinders(REFUSALS.find, refusedByTalos),
};
