/** Formats findings with their severity, location, message, source excerpt and hint. */
import { counted } from '../../base/plural.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Colours } from '../output.ts';
import { acceptanceHint } from '../../spec/accept.ts';

export function renderFindings(findings: readonly Finding[], colours: Colours): string {
  return mergeAcrossNodes(findings)
    .map((finding) => renderFinding(finding, colours))
    .join('\n');
}

/** Merges warnings or notices that differ only in their node. The merged finding lists the other nodes. */
export function mergeAcrossNodes(findings: readonly Finding[]): readonly Finding[] {
  const groups = new Map<unknown, { readonly first: Finding; readonly others: string[] }>();
  for (const finding of findings) {
    const { severity, rule, message, hint, node = '' } = finding;
    // A message that names several nodes comes once for each of them.
    const isSame = (other: Finding): boolean =>
      other.message === message && other.accepted === finding.accepted && other.where?.line === finding.where?.line;
    if (message.includes(`\`${node}\``) && findings.find(isSame) !== finding) continue;
    const key =
      severity === 'error' || node === ''
        ? finding
        : [
            severity,
            rule,
            message.replaceAll(`\`${node}\``, ''),
            hint,
            finding.accepted,
            finding.stops !== undefined,
          ].join('\0');
    const group = groups.get(key);
    if (group === undefined) groups.set(key, { first: finding, others: [] });
    else if (node !== group.first.node && !group.others.includes(node)) group.others.push(node);
  }
  return [...groups.values()].map(({ first, others }) => {
    const more = others.length > 8 ? ` and ${others.length - 8} more` : '';
    return others.length === 0
      ? first
      : { ...first, message: `${first.message} (also on ${others.slice(0, 8).join(', ')}${more})` };
  });
}

/** Formats warnings without source excerpts. If consecutive warnings share a hint, it is printed once. Errors are shown in full. */
export function renderShortFindings(findings: readonly Finding[], colours: Colours): string {
  return findings
    .map((finding, index) => {
      if (finding.severity === 'error') return renderFinding(finding, colours);
      const { frame: _, hint, ...short } = finding;
      const nextHasSameHint = findings[index + 1]?.hint === hint && findings[index + 1]?.severity !== 'error';
      return renderFinding(hint === undefined || nextHasSameHint ? short : { ...short, hint }, colours);
    })
    .join('');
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
  return `${renderShortFindings(shown, colours)}${rest}`;
}

function renderFinding(finding: Finding, colours: Colours): string {
  const paint = { error: colours.red, warning: colours.yellow, notice: colours.cyan }[finding.severity];
  const place =
    finding.where === undefined ? '' : `${finding.where.file}:${finding.where.line}:${finding.where.column}: `;
  const lines = [`${place}${paint(finding.severity)}: ${finding.message} ${colours.dim(`[${finding.rule}]`)}`];
  if (finding.frame !== undefined) lines.push(indent(finding.frame.trimEnd()));
  if (finding.hint !== undefined) lines.push(`  ${colours.bold('hint')}: ${finding.hint}`);
  if (finding.accepted !== undefined) lines.push(`  ${colours.bold('accepted')}: ${finding.accepted}`);
  if (finding.stops !== undefined)
    lines.push(`  ${colours.red('This stops the run.')} ${acceptanceHint([finding])}`.trimEnd());
  return `${lines.join('\n')}\n`;
}

/** `2 errors, 1 warning` */
export function countFindings(findings: readonly Finding[]): string {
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
