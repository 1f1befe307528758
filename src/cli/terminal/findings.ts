/** Formats findings with their severity, location, message, source excerpt and hint. */
import { groupBy, replaceNodeName } from '../../base/node-names.ts';
import { counted, plural } from '../../base/plural.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Colours } from './colours.ts';
import { acceptanceHint } from '../../spec/accept.ts';

export function renderFindings(findings: readonly Finding[], colours: Colours): string {
  return mergeAcrossNodes(findings)
    .map((finding) => renderFinding(finding, colours))
    .join('\n');
}

/** Groups the findings that share a line: those that differ at most in their node or their position. */
export function groupFindings(findings: readonly Finding[]): readonly (readonly [Finding, ...Finding[]])[] {
  // A message that names several nodes comes once for each of them, so its first node stands for all.
  const patterns = new Map<string, string>();
  const keyOf = (finding: Finding): string => {
    const { severity, rule, message, hint, where, accepted, stops } = finding;
    const node = nodeOf(finding);
    const pattern = patterns.get(message) ?? (node === undefined ? message : replaceNodeName(message, node, '\0'));
    patterns.set(message, pattern);
    const place = node === undefined ? [where?.file] : [];
    return JSON.stringify([severity, rule, pattern, hint, accepted, stops !== undefined, place]);
  };

  return [...groupBy(findings, keyOf).values()];
}

/** A finding about a feature quotes its node as its subject. */
function nodeOf({ node, subject, message }: Finding): string | undefined {
  return node ?? (message.includes(`\`${subject}\``) ? subject : undefined);
}

/** Returns one finding for each line. It lists the other nodes that its message does not name, or else the other lines of its file. */
export function mergeAcrossNodes(findings: readonly Finding[]): readonly Finding[] {
  return groupFindings(findings).map(([first, ...rest]) => {
    const nodes = rest.flatMap((other) => {
      const node = nodeOf(other);
      const { message } = other;
      if (node === undefined || node === nodeOf(first)) return [];
      return message === first.message && replaceNodeName(message, node, '') !== message ? [] : node;
    });
    if (nodes.length > 0) return { ...first, message: `${first.message} (also on ${listOf(nodes)})` };

    const { file, line } = first.where ?? {};
    const lines = rest.flatMap(({ where }) => (where && where.file === file && where.line !== line ? where.line : []));
    if (lines.length === 0) return first;

    return {
      ...first,
      message: `${first.message} (also in ${plural(new Set(lines).size, 'line', 'lines')} ${listOf(lines)})`,
    };
  });
}

const MAX_LISTED = 8;

function listOf(items: readonly (string | number)[]): string {
  const distinct = [...new Set(items)];
  const more = distinct.length > MAX_LISTED ? ` and ${distinct.length - MAX_LISTED} more` : '';
  return `${distinct.slice(0, MAX_LISTED).join(', ')}${more}`;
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
  const rest = hidden === 0 ? '' : `${colours.dim(`… and ${hidden} more of the same rules: ichor check shows all`)}\n`;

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

  return `${counts.length === 0 ? 'no findings' : counts.join(', ')}${accepted === 0 ? '' : ` (${accepted} accepted)`}`;
}

function indent(text: string): string {
  return text.replaceAll(/^/gm, '  ');
}
