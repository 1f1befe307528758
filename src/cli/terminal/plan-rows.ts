/** A plan's outcomes and risks in the terminal's words: short rows for columns. The web view has sentences for the same values. */
import {
  chartRows,
  outcomesOf,
  resumedBringUpRows,
  waitRows,
  type Change,
  type ChartRow,
  type WorkRow,
} from '../../app/views/plan-outcomes.ts';
import type { Erasure, GateRow, Outages } from '../../app/views/plan-risks.ts';
import { effectNote } from '../../app/views/plan-settings.ts';
import { laterStages, stageName, type Stage } from '../../app/views/plan-stages.ts';
import { namesIn, type PlanViewInput } from '../../app/views/plan-view-input.ts';

export interface OutcomeRow {
  /** Absent if nothing changes, or if the row continues the previous one. */
  readonly change?: Change;
  /** Empty if the row continues the previous one. */
  readonly names: string;
  readonly text: string;
  readonly note?: string;
  /** True for the "and N more settings" row that ends a truncated list. */
  readonly isAside?: true;
}

export interface RiskRow {
  /** Nodes, a gate or a flag. Empty in a row that continues the one above. */
  readonly label: string;
  readonly text: string;
  readonly note?: string;
}

export function outcomeRows(input: PlanViewInput): readonly OutcomeRow[] {
  const { settings, moreSettings, work } = outcomesOf(input);
  const ofWork = (rows: readonly WorkRow[]): readonly OutcomeRow[] => rows.map((row) => workRow(input, row));
  const aside: OutcomeRow = {
    names: '',
    text: `and ${moreSettings} more settings (--verbose shows them)`,
    isAside: true,
  };

  const rows = [
    ...settings.map(({ nodes, text, effect }): OutcomeRow => ({
      change: 'change',
      names: namesIn(input, nodes),
      text,
      note: effectNote(effect),
    })),
    ...(moreSettings === 0 ? [] : [aside]),
    ...ofWork(work),
    ...chartRows(input).map((charts) => ({ names: '', text: chartText(charts) })),
    ...laterStages(input).map(stageRow),
  ];

  return rows.length > 0 ? withNamesOnce([...rows, ...ofWork(resumedBringUpRows(input))]) : ofWork(waitRows(input));
}

function workRow(input: PlanViewInput, { change, nodes, actions, atOnce }: WorkRow): OutcomeRow {
  return {
    change,
    names: nodes === undefined ? 'cluster' : namesIn(input, nodes),
    text: actions.join(', '),
    note: atOnce === undefined ? undefined : `${atOnce === 1 ? 'one' : atOnce} at a time`,
  };
}

export function chartText({ origin, titles }: ChartRow): string {
  return `from ${origin}: ${titles.join(', ')}`;
}

function stageRow(stage: Stage): OutcomeRow {
  const work = stage.part === 'talos' ? 'drain, upgrade, reboot' : 'restart the control plane and the kubelets';
  return { change: 'upgrade', names: 'then', text: `${stageName(stage)}: ${work}` };
}

/** A row continues the one above if it has the same mark and names. */
function withNamesOnce(rows: readonly OutcomeRow[]): readonly OutcomeRow[] {
  return rows.map((row, index) => {
    const { change, ...rest } = row;
    const above = rows[index - 1];
    return above?.names === row.names && above.change === change ? { ...rest, names: '' } : row;
  });
}

export function erasureRows(input: PlanViewInput, { nodes, losses, flag, isConfirmed }: Erasure): readonly RiskRow[] {
  const note = isConfirmed ? 'confirmed' : flag;
  return losses.map((text, index) =>
    index === 0 ? { label: namesIn(input, nodes), text, note } : { label: '', text },
  );
}

export function gateRows({ name, parts }: GateRow): readonly RiskRow[] {
  if (parts.length === 0) return [{ label: name, text: 'skipped' }];
  return parts.map(({ role, text }, index) => ({ label: index === 0 ? name : '', text: `${role}: ${text}` }));
}

export function outageTexts(input: PlanViewInput, { ofNodes, others, api }: Outages): readonly string[] {
  const phrases = [
    ...ofNodes.map(({ nodes, when }) => `${nodes === 'each' ? 'each node' : namesIn(input, nodes)} ${when}`),
    ...others.map(({ what, when }) => `${what}, ${when}`),
  ];

  return phrases.length === 0 ? [] : [phrases.join('; '), ...(api === undefined ? [] : [api.text])];
}
