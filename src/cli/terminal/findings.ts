/** Formats findings with their severity, location, message, source excerpt and hint. */
import { mergeAcrossNodes } from '../../app/views/merged-findings.ts';
import { counted } from '../../base/plural.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Colours } from './colours.ts';
import { acceptanceHint } from '../../spec/accept.ts';

export function renderFindings(findings: readonly Finding[], colours: Colours): string {
  return mergeAcrossNodes(findings)
    .map((finding) => renderFinding(finding, colours))
    .join('\n');
}

/** Formats warnings without source excerpts. If consecutive warnings share a hint, it is printed once, and so is the stop of their rule. Errors are shown in full. */
export function renderShortFindings(findings: readonly Finding[], colours: Colours): string {
  return renderShort(mergeAcrossNodes(findings), colours);
}

/** The items of a list of notes. */
export function renderNoteList(findings: readonly Finding[], colours: Colours): readonly string[] {
  return withoutRepeats(mergeAcrossNodes(findings)).map((finding) => {
    const [first, ...rest] = renderFinding(finding, colours).trimEnd().split('\n');

    return [`  - ${first}`, ...rest.map((line) => `  ${line}`)].join('\n');
  });
}

function renderShort(findings: readonly Finding[], colours: Colours): string {
  return withoutRepeats(findings)
    .map((finding) => renderFinding(finding, colours))
    .join('');
}

/**
 * Takes the source excerpt from all but errors, and a hint or a stop from a finding that shares it with the next. What stops the run is shown
 * as an error.
 */
function withoutRepeats(findings: readonly Finding[]): readonly Finding[] {
  return findings.map((finding, index) => {
    if (finding.severity === 'error') return finding;

    const { frame: _, hint, stops, ...short } = finding;
    const next = findings[index + 1];
    const sharesHint = next !== undefined && next.hint === hint && next.severity !== 'error';
    const sharesStop = sharesHint && next.rule === finding.rule && next.stops !== undefined;

    return {
      ...short,
      ...(stops !== undefined && { severity: 'error' as const }),
      hint: !sharesHint ? hint : undefined,
      stops: !sharesStop ? stops : undefined,
    };
  });
}

/** Shows at most `perRule` warnings per rule, so that output stays readable for large clusters. `check` shows all. */
export function abridgeFindings(findings: readonly Finding[], perRule: number, colours: Colours): string {
  const seen = new Map<string, number>();
  const distinct = mergeAcrossNodes(findings);
  const shown = distinct.filter((finding) => {
    const count = (seen.get(finding.rule) ?? 0) + 1;
    seen.set(finding.rule, count);
    return finding.severity === 'error' || count <= perRule;
  });
  const hidden = distinct.length - shown.length;
  const rest = hidden === 0 ? '' : `${colours.dim(`… and ${hidden} more like these (ichor check shows all)`)}\n`;

  return `${renderShort(shown, colours)}${rest}`;
}

function renderFinding(finding: Finding, colours: Colours): string {
  const { severity } = finding;
  const paint = { error: colours.red, warning: colours.yellow, notice: colours.cyan }[severity];
  const place =
    finding.where === undefined ? '' : `${finding.where.file}:${finding.where.line}:${finding.where.column}: `;
  const lines = [`${place}${paint(severity)}: ${finding.message} ${colours.dim(`[${finding.rule}]`)}`];
  if (finding.frame !== undefined) lines.push(indent(finding.frame.trimEnd()));
  if (finding.hint !== undefined) lines.push(`  ${colours.bold('hint')}: ${finding.hint}`);
  if (finding.accepted !== undefined) lines.push(`  ${colours.bold('accepted')}: ${finding.accepted}`);
  if (finding.stops !== undefined)
    lines.push(`  ${colours.red('This stops the run.')} ${acceptanceHint([finding])}`.trimEnd());

  return `${lines.join('\n')}\n`;
}

/** Counts the findings as they are printed: `2 errors, 1 warning`. */
export function countFindings(all: readonly Finding[]): string {
  const findings = mergeAcrossNodes(all);
  const counts = (['error', 'warning', 'notice'] as const).flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity && finding.accepted === undefined).length;
    return count === 0 ? [] : [counted(count, severity)];
  });
  const accepted = findings.filter((finding) => finding.accepted !== undefined).length;

  return `${counts.length === 0 ? 'no problems found' : counts.join(', ')}${accepted === 0 ? '' : ` (${accepted} accepted)`}`;
}

function indent(text: string): string {
  return text.replaceAll(/^/gm, '  ');
}
