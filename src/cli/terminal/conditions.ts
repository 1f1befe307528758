/** Formats health conditions: one line per cause, and a count of passed checks. */
import { conditionText, listedCauses, sortConditions } from '../../app/views/conditions.ts';
import { counted } from '../../base/plural.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { Condition } from '../../health/condition.ts';
import type { Cause } from '../../health/diagnose.ts';
import type { Colours } from './colours.ts';
import { conditionLabel } from '../../health/condition-labels.ts';
import { shellWord } from '../../base/shell-word.ts';

export function renderConditions(
  conditions: readonly Condition[],
  colours: Colours,
  causes: readonly Cause[] = [],
): readonly string[] {
  const { wrong, symptoms, unasked, passed, isPartly } = sortConditions(conditions, causes);
  const where = isPartly ? ' on the reachable nodes' : '';

  return [
    ...renderCauseLines(causes, colours),
    ...wrong.map((condition) => renderLine(condition, conditionText(condition), colours)),
    ...(symptoms.length === 0
      ? []
      : [
          colours.dim(
            `  ${checkCountText(symptoms.length)} failed as a result: ${symptoms.map(conditionLabel).join(', ')}`,
          ),
        ]),
    ...(unasked === 0 ? [] : [`${colours.cyan('●')} ${checkCountText(unasked)} cannot run until that is fixed`]),
    ...(passed === 0 ? [] : [`${colours.green('✓')} ${checkCountText(passed)} passed${where}`]),
  ];
}

export function renderCauseLines(causes: readonly Cause[], colours: Colours): readonly string[] {
  return listedCauses(causes).map((cause) => renderCauseLine(cause, colours));
}

/** A long procedure is left to the doctor, since this line is printed by every `status` and at the end of every run. */
export function renderCauseLine(cause: Cause, colours: Colours): string {
  const { severity, summary, rule } = cause;
  const remedy = procedureOf(cause).length > 0 ? '`ichor doctor` prints the commands that fix it.' : cause.remedy;
  const mark = severity === 'error' ? colours.red('✗') : colours.yellow('!');
  return `${mark} ${visibleText(summary)} ${colours.dim(`[${rule}]`)}\n    ${visibleText(remedy)}`;
}

/** Fewer commands than this fit into a sentence. */
const MIN_PROCEDURE = 3;

/** The commands of a remedy that patches objects by hand in several steps, as it quotes them. Empty for any other remedy. */
export function procedureOf({ commands = [] }: Pick<Cause, 'commands'>): readonly string[] {
  const patches = commands.filter(({ argv }) => argv[0] === 'kubectl' && argv.includes('patch'));
  if (patches.length < MIN_PROCEDURE) return [];

  return commands.map(({ argv }) => `\`${argv.map(shellWord).join(' ')}\``);
}

/** Formats a condition for `--evidence`. An unmet one gets its label, since its title would say the opposite. */
export function renderCondition(condition: Condition, colours: Colours): string {
  const isUnmet = condition.state === 'failed' || condition.state === 'waiting';
  return renderLine(
    condition,
    `${isUnmet ? conditionLabel(condition) : condition.title}: ${condition.message}`,
    colours,
  );
}

function renderLine({ state, hint, isInProgress, isUnread }: Condition, text: string, colours: Colours): string {
  const mark = {
    succeeded: colours.green('✓'),
    failed: isUnread ? colours.yellow('?') : colours.red('✗'),
    waiting: isInProgress ? colours.cyan('●') : colours.yellow('!'),
    running: colours.cyan('●'),
    skipped: colours.dim('-'),
  }[state];
  return `${mark} ${text}${hint === undefined ? '' : `\n  hint: ${hint}`}`;
}

function checkCountText(count: number): string {
  return counted(count, 'check');
}
