/** Merges the findings that several nodes or lines share, for the terminal and the web view. */
import { groupBy, replaceNodeName } from '../../base/node-names.ts';
import { plural } from '../../base/plural.ts';
import type { Finding } from '../../spec/finding.ts';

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
