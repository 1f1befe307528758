/** How findings are shown. */
import { expect, test } from 'vitest';
import { createColors } from 'picocolors';
import { renderFindings } from './findings.ts';

test.each([
  ['warning', 'warning: `a` is slow (also on b) [x]\n'],
  ['error', 'error: `a` is slow [x]\n\nerror: `b` is slow [x]\n'],
] as const)('the same %s on two nodes is merged, unless it is an error', (severity, text) => {
  const findings = ['a', 'b'].map((node) => ({ severity, rule: 'x' as never, node, message: `\`${node}\` is slow` }));

  expect(renderFindings(findings, createColors(false))).toBe(text);
});

test('a merged warning names each node once', () => {
  const findings = ['a', 'a', 'b', 'b'].map((node) => ({
    severity: 'warning' as const,
    rule: 'x' as never,
    node,
    message: `\`${node}\` is slow`,
  }));

  expect(renderFindings(findings, createColors(false))).toBe('warning: `a` is slow (also on b) [x]\n');
});
