/** How findings are shown. */
import { expect, test } from 'vitest';
import { createColours } from './colours.ts';
import type { Finding } from '../../spec/finding.ts';
import { countFindings, renderFindings, renderShortFindings } from './findings.ts';

const at = (line: number) => ({ where: { file: 'f', line, column: 1 } });

test.each<[string, (node: string, line: number) => Partial<Finding>, number]>([
  ['quote their node', (node) => ({ node, message: `\`${node}\` is slow` }), 1],
  ['begin with their node', (node) => ({ node, message: `${node}: slow` }), 1],
  ['name their node in different lines', (node, line) => ({ node, message: `${node}: slow`, ...at(line) }), 1],
  ['are equal', () => at(1), 1],
  ['have a hint for each node', (node) => ({ node, message: `${node}: slow`, hint: `Reset ${node}.` }), 2],
  ['differ in their line', (_, line) => at(line), 1],
  ['differ in their file', (file) => ({ where: { file, line: 1, column: 1 } }), 2],
])('two findings that %s', (_, more, count) => {
  for (const severity of ['error', 'warning', 'notice'] as const) {
    const findings = ['a', 'b'].map((node, line) => ({
      severity,
      rule: 'x' as never,
      message: 'slow',
      ...more(node, line),
    }));

    expect(renderFindings(findings, createColours(false)).match(/\[x\]/g)).toHaveLength(count);
    expect(countFindings(findings)).toBe(count === 1 ? `1 ${severity}` : `2 ${severity}s`);
  }
});

test('a merged warning names each node once', () => {
  const findings = ['a', 'a', 'b', 'b'].map((node) => ({
    severity: 'warning' as const,
    rule: 'x' as never,
    node,
    message: `\`${node}\` is slow`,
  }));

  expect(renderFindings(findings, createColours(false))).toBe('warning: `a` is slow (also on b) [x]\n');
});
test('warnings of one rule give their hint and their stop once', () => {
  const closes = (port: number) =>
    ({
      severity: 'warning',
      rule: 'firewall-closes-port',
      message: `${port}`,
      hint: 'Open it.',
      stops: ['a'],
    }) as const;

  const text = renderShortFindings([2379, 6443, 10_250].map(closes), createColours(false));

  expect(text.match(/firewall-closes-port]|Open it|This stops/g)?.slice(2)).toEqual([
    'firewall-closes-port]',
    'Open it',
    'This stops',
  ]);
});
