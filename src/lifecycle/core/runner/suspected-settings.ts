/** Names the settings of the cluster file that a revert has taken back, so that the user knows which line to correct. */
import { groupBy } from '../../../base/node-names.ts';
import { quotedPart, quotesKey, settingName } from '../../../health/origin/match.ts';
import { listed } from '../../../health/origin/undo.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import { asWritten } from '../../../observe/machine-config/as-written.ts';
import { linesOfSetting } from '../../../observe/machine-config/edited-lines.ts';
import { NO_SECRETS } from '../../../render/configured.ts';
import type { PlanInput } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';
import type { Step } from '../step/step.ts';
import { plural } from '../../../base/plural.ts';

/**
 * Returns the settings that the failure quotes, or else all that the steps have sent. The result is empty for an upgrade, whose image is
 * the suspect.
 */
export function suspectedSettings(
  { cluster, observation }: PlanInput,
  steps: readonly Step[],
  failure: string,
): string {
  const sent = steps.flatMap((step) => {
    const { node = '' } = step;
    const { sends = [], upgrades } = traitsOf(step);
    const seen = nodeIn(observation, node);
    if (seen === undefined || upgrades !== undefined) return [];

    const differences = valueOf(seen.facts.config)?.differences ?? [];
    return differences.filter(({ place = '' }) => sends.includes(place)).map((difference) => ({ ...difference, node }));
  });

  const quoted = sent.filter(
    (setting) => quotesKey(failure, setting) || quotedPart(failure, setting.to ?? '') !== undefined,
  );
  const suspects = quoted.length > 0 ? quoted : sent;
  const firsts = [...groupBy(suspects, settingName).values()].map(([first]) => first);

  const values = steps
    .flatMap((step) => traitsOf(step).changesValues ?? [])
    .map(
      ({ title, names }) =>
        `${title}'s ${plural(names.length, 'value', 'values')} ${listed(names.map((name) => `\`${name}\``))}`,
    );

  return listed([
    ...firsts.map((setting) => {
      const lines = linesOfSetting({ cluster, bundle: NO_SECRETS }, setting.node, setting);
      const [written, ...parts] = asWritten(cluster, setting.node, setting);
      const name = settingName(written === undefined || parts.length > 0 ? setting : written);
      const place = lines.length === 0 && setting.change === 'removed' ? 'removed from the file' : lines.join(', ');

      return `\`${name}\`${place === '' ? '' : ` (${place})`}`;
    }),
    ...values,
  ]);
}
