import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { conditional } from '../../remedy.ts';

export const configInTryMode: Rule = {
  id: 'config-in-try-mode',
  component: 'upkeep',
  reads: ['observation'],
  title: 'The node runs a config in try mode',
  why: 'Talos reverts the config when its timeout expires.',
  settings: [],
  remedy: [conditional('ichor apply'), ' checks the node and keeps the config.'],
  severity: 'warning',
  normalDuring: ['run'],
  find: onNodes(
    ({ facts: { configTrial } }) =>
      configTrial?.isTried === true && {
        summary: (nodes, isPlural) =>
          `${nodes} ${isPlural ? 'run' : 'runs'} a config in try mode, which Talos reverts when the timeout expires`,
        evidence: ['its running config differs from the config stored for its next boot'],
        ...(configTrial.isWanted !== true && {
          subject: 'foreign',
          remedy:
            'This config differs from the cluster file. Do not apply another config to the node until Talos has reverted it.',
        }),
      },
  ),
};
