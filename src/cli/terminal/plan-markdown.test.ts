import { expect, test } from 'vitest';
import type { Plan } from '../../lifecycle/core/plan/plan.ts';
import type { Step } from '../../lifecycle/core/step/step.ts';
import { bindStep } from '../../lifecycle/subjects.ts';
import { renderPlanMarkdown } from './plan-markdown.ts';

const step: Step = bindStep({
  v: 1,
  id: 'upgrade/cp-1',
  kind: 'upgrade',
  node: 'cp-1',
  args: {},
  reason: { fact: 'it runs v1.13.8' },
  impact: 'upgrade',
  preconditions: [],
  facts: [],
  waitsFor: [],
  waitingFor: '',
  estimateMs: 60_000,
});
const plan: Plan = {
  v: 1,
  cluster: 'home',
  specDigest: '',
  limitsDigest: '',
  createdAt: 0,
  steps: [
    step,
    { ...step, id: 'b', waitsFor: [step.id], reason: { fact: 'a disk called `x` | @everyone\n# no title' } },
  ],
  differences: [],
  findings: [{ severity: 'warning', rule: 'r' as never, message: 'look' }],
  estimateMs: 120_000,
};

test('a plan is rendered as a table, and text from machines cannot inject Markdown', () => {
  expect(renderPlanMarkdown(plan, ({ id }) => `do ${id}`)).toBe(`### Plan for \`home\`: 2 steps, about 2 min 00 s

| # | step | impact | after | because |
| --- | --- | --- | --- | --- |
| 1 | \`do upgrade/cp-1\` | upgrade |  | \`it runs v1.13.8\` |
| 2 | \`do b\` | upgrade | 1 | \`\`a disk called \`x\` \\| @everyone # no title\`\` |

- **warning** \`look\``);
});

test('differences that the plan leaves alone are listed without their values', () => {
  const difference = { document: 'v1alpha1', path: 'machine.token', change: 'changed', from: 'a', to: 'b' } as const;
  const text = renderPlanMarkdown(
    {
      ...plan,
      steps: [],
      findings: [],
      differences: [{ node: 'w-1', differences: [difference], why: 'see `a*b`, @all <b>' }],
    },
    () => '',
  );

  expect(text).toContain('changes are pending');
  expect(text).toContain('`w-1` is not changed: see `a*b`, @\u200Ball \\<b\\>\n\n- changed `v1alpha1 machine.token`');
});

test.each([
  [{ severity: 'warning', stops: [step.id] }, 'stops the run'],
  [{ severity: 'error' }, 'error'],
  [{ severity: 'warning', rule: 'would-be-refused' }, 'error'],
] as const)('a refused plan says so, and shows its error and hint once: %j', (kind, label) => {
  const finding = { rule: 'r' as never, message: 'port 4789 is closed', hint: 'Open it.', ...kind };

  expect(renderPlanMarkdown({ ...plan, steps: [], findings: [finding, finding] }, () => '')).toBe(
    `### Plan for \`home\`: it has errors and cannot run\n\n- **${label}** \`port 4789 is closed\`\n  - \`Open it.\``,
  );
});
