/** Formats the diagnosis of `ichor doctor`: each problem with its explanation, evidence, consequences and fix. */
import { counted } from '../../base/plural.ts';
import { visibleText } from '../../base/visible-text.ts';
import type { NetbootSymptom } from '../../catalog/netboot-symptoms.ts';
import type { Cause, Fault } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { quorumLine } from '../../health/lost-quorum.ts';
import type { Rule } from '../../health/rule.ts';
import { notExamined } from '../../health/not-examined.ts';
import type { Colours } from './colours.ts';
import { remedyText } from '../../health/remedy.ts';
import { importHint, withAccessFlags } from '../../health/without-file/commands.ts';
import { ownerText } from '../../kubernetes/version-owners.ts';
import { procedureOf } from './conditions.ts';
import { renderBackupLine } from './backup-line.ts';
import { notPermittedIn, whyHealthUnknown } from '../../health/overall.ts';
import { resultsOf } from '../../health/judge.ts';
import { capitalised } from '../../base/capitalised.ts';

const MAX_NAMES = 6;

export function renderDiagnosis(evidence: Evidence, causes: readonly Cause[], colours: Colours): string {
  const { cluster, nodes, unread, sources, accessFlags, backupSummary, versionOwners = [] } = evidence;
  const errors = causes.filter(({ severity }) => severity === 'error').length;
  const counts = [countedIfAny(errors, 'problem'), countedIfAny(causes.length - errors, 'warning')].flat();
  const found = [quorumLine(causes) ?? [], counts.join(', ')].flat().join('; ');
  const results = resultsOf({ evidence, causes });
  const whyUnknown = whyHealthUnknown(results);
  const verdict = [whyUnknown === undefined ? [] : 'health unknown', found || []].flat().join(', ');
  const head = `${cluster}: ${verdict || `no problem found on ${countedIfAny(nodes.length, 'node').join('')}`}`;
  const gaps = [
    'Not examined:',
    ...[...truncateNames(unread), ...notPermittedIn(results), ...notExamined(evidence)].map(
      (line) => `  ${visibleText(withAccessFlags(line, accessFlags))}`,
    ),
  ];
  const untried =
    causes.length === 0 && sources?.includes('probe') !== true
      ? ['  Pod traffic and DNS were not tested. If something still fails, run `ichor doctor --probe`.']
      : [];
  const summary = [
    colours.bold(head),
    ...(whyUnknown === undefined ? [] : [`  ${visibleText(capitalised(whyUnknown))}`]),
    ...versionOwners.map((owner) => `  ${visibleText(ownerText(owner))}`),
    ...untried.map((line) => visibleText(withAccessFlags(line, accessFlags))),
    ...(backupSummary === undefined
      ? []
      : [`  ${renderBackupLine(backupSummary, { now: evidence.at, causes }, colours)}`]),
  ];
  const shown = causes.map((cause) => renderCause(cause, colours));
  const hint = importHint(shown, accessFlags, nodes);

  return [summary.join('\n'), ...shown, ...(hint === undefined ? [] : [visibleText(hint)]), gaps.join('\n')].join(
    '\n\n',
  );
}

export function renderCause(cause: Cause, colours: Colours): string {
  const mark = cause.severity === 'error' ? colours.red('✗') : colours.yellow('!');
  // Omit failed health checks, which add no information.
  const consequences = cause.consequences.filter(({ rule }) => !rule.startsWith('check-'));

  return [
    `${mark} ${colours.bold(renderFault(cause))} ${colours.dim(`[${cause.rule}]`)}`,
    `  ${cause.why}`,
    ...section('Evidence:', cause.evidence),
    ...section('Differences from the cluster file:', cause.differences ?? []),
    ...section('Consequences:', consequences.map(renderFault)),
    `  Fix: ${withCommandLines(cause)}`,
  ].join('\n');
}

/** Each command of a procedure begins a line. */
function withCommandLines(cause: Cause): string {
  return [...new Set(procedureOf(cause))].reduce(
    (text, command) => text.replaceAll(` ${command}`, () => `\n    ${command}`),
    visibleText(cause.remedy),
  );
}

function renderFault({ nodes, message }: Fault): string {
  return visibleText(nodes.length === 0 ? message : `${truncateNames(nodes).join(', ')}: ${message}`);
}

export function renderRule({ id, title, why, remedy, settings = [] }: Rule, colours: Colours): string {
  const origin =
    settings.length === 0 ? [] : '  `ichor doctor` shows whether the setting comes from the file or a manual edit.';
  return [`${colours.bold(title)} ${colours.dim(`[${id}]`)}`, `  ${why}`, `  Fix: ${remedyText(remedy)}`, origin]
    .flat()
    .join('\n');
}

export function renderSymptom({ id, title, causes }: NetbootSymptom): string {
  return [`${id}  ${title}`, ...causes.flatMap(({ why, cure }) => [`  ${why}.`, `    ${cure}`])].join('\n');
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`  ${title}`, ...lines.map((line) => `    ${visibleText(line)}`)];
}

function countedIfAny(count: number, noun: string): readonly string[] {
  return count === 0 ? [] : [counted(count, noun)];
}

function truncateNames(all: readonly string[]): readonly string[] {
  return all.length <= MAX_NAMES ? all : [...all.slice(0, MAX_NAMES - 1), `and ${all.length - MAX_NAMES + 1} more`];
}
