import { listed, hasForeignStaging } from '../../origin/undo.ts';
import { settingName } from '../../origin/match.ts';
import { driftOn, needsPrune } from '../../origin/trace.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

const REMEDY: Remedy = [
  'To discard it, run ',
  conditional('ichor apply --prune --node NODE'),
  `. To keep it, add its settings to ${THE_FILE}.`,
];

export const configStaged: Rule = {
  id: 'config-staged',
  component: 'upkeep',
  reads: ['observation'],
  severity: 'warning',
  title: 'The node has a staged config that differs from the cluster file',
  why: "The next reboot applies it. Until then, Ichor does not change the node's config.",
  settings: [],
  remedy: REMEDY,
  find: onNodes((node) => {
    if (!hasForeignStaging(node)) return false;

    const pruned = driftOn(node).flatMap((one) => (needsPrune(one) ? `\`${settingName(one)}\`` : []));
    return {
      evidence: (node.facts.config?.unwantedStored ?? []).map((one) =>
        one.change === 'removed'
          ? `it removes ${settingName(one)}`
          : `it sets ${settingName(one)}${one.to === undefined ? '' : ` to ${one.to}`}`,
      ),
      ...(pruned.length > 0 && {
        remedy: [
          REMEDY,
          ` The file also lacks ${listed(pruned)}: `,
          inspect('ichor plan --prune --node NODE'),
          ' shows what that run removes.',
        ].flat(),
      }),
    };
  }),
};
