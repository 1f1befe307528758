/**
 * Formats a plan as Markdown for a pull request comment. Text from the file or machines goes in code spans, so that it cannot break the table
 * or @-mention anyone.
 */
import { errorsOf, isError } from '../../app/views/plan-notes.ts';
import { hasUnseenChanges } from '../../app/views/plan-outcomes.ts';
import { renderDuration } from '../../base/duration.ts';
import { counted } from '../../base/plural.ts';
import { pendingDifferences, type Plan, type Step } from '../../lifecycle/core/index.ts';
import type { Finding } from '../../spec/finding.ts';

/** Neutral labels: "removed" would suggest that the plan changes these settings. */
const SIDES = { added: 'only in the file:', removed: 'only on the node:', changed: 'changed' } as const;

export function renderPlanMarkdown(plan: Plan, describe: (step: Step) => string): string {
  const { steps, findings, estimateMs, held = [] } = plan;
  const differences = pendingDifferences(plan);
  const count = counted(steps.length, 'step');
  const title = steps.length === 0 ? titleWithoutSteps(plan) : `${count}, about ${renderDuration(estimateMs)}`;

  return [
    `### Plan for ${code(plan.cluster)}: ${title}`,
    ...(steps.length === 0 ? [] : [stepTable(steps, describe)]),
    ...(held.length === 0
      ? []
      : [
          [
            'Waits for a maintenance window:',
            '',
            ...held.map(({ step, until }) => `- ${code(describe(step))} until ${code(until)}`),
          ].join('\n'),
        ]),
    ...differences.map(({ node, differences: own, why }) =>
      [
        `${code(node)} is not changed: ${prose(why)}`,
        '',
        ...own.map(({ document, path, change }) => `- ${SIDES[change]} ${code([document, path].join(' ').trim())}`),
      ].join('\n'),
    ),
    ...(findings.length === 0 ? [] : [findingList(plan)]),
  ].join('\n\n');
}

/** Findings that differ only in their node or step read the same, and are listed once. */
function findingList(plan: Plan): string {
  const items = plan.findings.map((finding) => {
    const { message, hint } = finding;
    return `- **${labelOf(plan, finding)}** ${code(message)}${hint === undefined ? '' : `\n  - ${code(hint)}`}`;
  });

  return [...new Set(items)].join('\n');
}

function labelOf(plan: Plan, finding: Finding): string {
  if (finding.stops !== undefined) return 'stops the run';

  return isError(plan, finding) ? 'error' : finding.severity;
}

function titleWithoutSteps(plan: Plan): string {
  const differences = pendingDifferences(plan);
  if (errorsOf(plan).length > 0) return 'it has errors and cannot run';
  if (hasUnseenChanges(plan)) return 'an encrypted file has changed';
  if (differences.some(({ confirm }) => confirm !== undefined)) return 'changes wait for your consent';

  return differences.length + (plan.held ?? []).length > 0 ? 'changes are pending' : 'nothing to run';
}

/** Keeps the sentence's own code spans. The rest is escaped, and a zero-width space keeps it from mentioning or linking anything. */
function prose(text: string): string {
  const plain = (part: string): string =>
    part
      .replaceAll(/\s+/g, ' ')
      .replaceAll(/[\\`*_[\]<>&~|$!]/g, String.raw`\$&`)
      .replaceAll(/[@#]|:(?=\S)|(?<=www)\./g, '$&\u200B');

  return text
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 0 ? plain(part) : code(part)))
    .join('');
}

function stepTable(steps: readonly Step[], describe: (step: Step) => string): string {
  const numbers = new Map(steps.map(({ id }, index) => [id, index + 1]));
  const rows = steps.map((step, index) => {
    const after = step.waitsFor.map((id) => numbers.get(id) ?? '?').join(' ');
    const impact = step.impact === 'destroys' ? '**destroys**' : step.impact;
    return [String(index + 1), code(describe(step)), impact, after, code(step.reason.fact)];
  });
  const lines = [['#', 'step', 'impact', 'after', 'because'], ['---', '---', '---', '---', '---'], ...rows];

  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** Wraps text in a code span with enough backticks. Escapes `|`, which ends a table cell even inside code. */
function code(text: string): string {
  const line = text.replaceAll(/\s+/g, ' ').trim().replaceAll('|', '\\|');
  if (line === '') return '';
  const fence = '`'.repeat(Math.max(0, ...(line.match(/`+/g) ?? []).map(({ length }) => length)) + 1);
  const space = line.startsWith('`') || line.endsWith('`') ? ' ' : '';
  return `${fence}${space}${line}${space}${fence}`;
}
