/** Formats a plan for `--verbose`: each step with its impact, what it waits for, and why. */
import { chartRows } from '../../app/views/plan-outcomes.ts';
import { kindOf, type Impact, type Plan } from '../../lifecycle/core/index.ts';
import type { Colours } from './colours.ts';
import { chartText } from './plan-rows.ts';
import type { PlanScreen } from './plan-screen.ts';
import { renderRows } from './rows.ts';
import { textWidth } from './safe-text.ts';
import { renderProseTable } from './table.ts';

/** Returns one string per paragraph. */
export function renderSteps(screen: PlanScreen): readonly string[] {
  const { plan } = screen;
  const charts = chartRows(screen).map((row) => `  ${chartText(row)}`);

  return [
    renderTable(screen),
    ...renderArgumentSection(plan, 'Virtual machines that will be created', 'hardware'),
    ...renderArgumentSection(plan, 'Talos will be installed on', 'disk'),
    ...(charts.length === 0 ? [] : [['Charts that will be installed', ...charts].join('\n')]),
  ];
}

/** Renders the steps as a table, or as a list if the table is wider than the terminal. */
function renderTable({ plan, colours, columns }: PlanScreen): string {
  const numbers = new Map(plan.steps.map((step, index) => [step.id, index + 1]));
  const rows = plan.steps.map((step, index) => [
    String(index + 1),
    step.node ?? '',
    kindOf(step).describe(step),
    paintImpact(step.impact, colours),
    step.waitsFor.map((id) => numbers.get(id) ?? id).join(' '),
    step.reason.fact + (step.reason.spec === undefined ? '' : colours.dim(` (${step.reason.spec})`)),
  ]);
  const table = renderProseTable(['#', 'NODE', 'STEP', 'IMPACT', 'AFTER', 'BECAUSE'], rows);
  if (columns === undefined || table.split('\n').every((line) => textWidth(line) <= columns)) return table;

  const list = rows.flatMap(([number = '', , text = '', impact, after, reason]) => [
    { label: number, text: colours.bold(text) },
    { label: '', text: `impact: ${impact}; ${after === '' ? '' : `after: ${after}; `}because: ${reason}` },
  ]);

  return renderRows(list, columns).join('\n');
}

/** Lists the value of `argument` for each step that makes a change, with its node. */
function renderArgumentSection({ steps }: Plan, title: string, argument: string): readonly string[] {
  const lines = steps.flatMap((step) => {
    const text = kindOf(step).action === undefined ? undefined : step.args[argument];
    return typeof text === 'string' ? [`  ${step.node ?? ''}: ${text}`] : [];
  });
  return lines.length === 0 ? [] : [[title, ...lines].join('\n')];
}

function paintImpact(impact: Impact, colours: Colours): string {
  if (impact === 'none' || impact === 'live') return impact;
  return impact === 'destroys' || impact === 'reinstall' ? colours.red(impact) : colours.yellow(impact);
}
