/** The end of a dry run: the command that carries its plan out. */
import { groupBy } from '../../base/node-names.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wordsFor, type Plan } from '../../lifecycle/core/index.ts';
import { findingsBeside } from './plan.ts';

/** `words`: the dry run as it was typed. Undefined for a plan that no consent would let run. The command is one line, and the last. */
export function renderLineToCopy(words: readonly string[], plan: Plan): string | undefined {
  if (plan.steps.length === 0 || findingsBeside(plan).some(({ rule }) => rule === 'would-be-refused')) return undefined;
  const missing = (plan.consents ?? []).filter(({ need, givenAs }) => need !== 'optional' && givenAs === undefined);
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const line = [
    ...words.slice(0, end).filter((word) => !/^(--dry-run|--dryRun|--yes|-y)(=|$)/.test(word)),
    '--yes',
    ...(missing.length === 0 ? [] : ['--confirm', wordsFor(missing).join(',')]),
    ...words.slice(end),
  ];
  const hints = [...groupBy(missing, ({ hint }) => hint)].flatMap(([hint, alike]) =>
    hint === undefined ? [] : `Note on ${wordsFor(alike).join(', ')}: ${hint}`,
  );
  return [...hints, 'To run this plan without questions:', `  ichor ${line.map(shellWord).join(' ')}`].join('\n');
}
