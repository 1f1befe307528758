/** Builds the command that a dry run suggests for running its plan. */
import { groupBy } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import { consentsToCopy, consentTokens, openConsentTokens, type Plan } from '../../lifecycle/core/index.ts';
import { errorsOf } from '../../app/views/plan-notes.ts';
import { isRisk } from '../../app/views/plan-risks.ts';

/**
 * `words` holds the dry run's arguments. The command is the last line of the result. Returns undefined if the plan is empty or has an
 * error. If a consent would let the run break a node, the safe way takes the place of the command.
 */
export function renderSuggestedCommand(words: readonly string[], plan: Plan): string | undefined {
  if (plan.steps.length === 0 || errorsOf(plan).length > 0) return undefined;

  // The plan's note offers a choice, such as suspending a PodDisruptionBudget, and a command without it would be refused.
  if (plan.findings.some(({ holdsRun }) => holdsRun === true)) return undefined;

  const missing = (plan.consents ?? []).filter(({ need, givenAs }) => need !== 'optional' && givenAs === undefined);
  const harmful = missing.filter(({ loss }) => plan.findings.some((one) => isRisk(one) && one.message === loss));
  if (harmful.length > 0)
    return ['This plan may leave the node broken.', ...new Set(harmful.flatMap(({ hint }) => hint ?? []))].join('\n');

  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const tokens = consentsToCopy(openConsentTokens(plan));
  const line = [
    ...words.slice(0, end).filter((word) => !/^(--dry-run|--dryRun|--yes|-y)(=|$)/.test(word)),
    '--yes',
    ...(tokens.length === 0 ? [] : ['--confirm', tokens.join(',')]),
    ...words.slice(end),
  ];
  const hints = [...groupBy(missing, ({ hint }) => hint)].flatMap(([hint, alike]) =>
    hint === undefined ? [] : `Note on ${consentTokens(alike).join(', ')}: ${hint}`,
  );

  return [...hints, 'To run this plan without prompts:', `  ichor ${line.map(shellWord).join(' ')}`].join('\n');
}
