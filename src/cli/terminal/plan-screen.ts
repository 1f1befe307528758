/** The outcomes and risks of a plan, laid out for a terminal. */
import { planHeadline } from '../../app/views/plan-outcomes.ts';
import { risksOf } from '../../app/views/plan-risks.ts';
import type { PlanViewInput } from '../../app/views/plan-view-input.ts';
import type { Colours } from './colours.ts';
import { erasureRows, gateRows, outageTexts, outcomeRows, type OutcomeRow, type RiskRow } from './plan-rows.ts';
import { renderRows } from './rows.ts';

export interface PlanScreen extends PlanViewInput {
  readonly colours: Colours;
  /** Undefined if the output is not a terminal. */
  readonly columns?: number;
  /** An earlier plan of the run has announced these steps. */
  readonly isApprovedStage?: boolean;
}

export function renderHeadline(screen: PlanScreen): string {
  return screen.colours.bold(`Plan for ${screen.plan.cluster}: ${screen.goal ?? planHeadline(screen)}`);
}

export function renderOutcomes(screen: PlanScreen): readonly string[] {
  const rows = outcomeRows(screen).map((row) => ({
    label: labelOf(row, screen.colours),
    text: row.isAside === true ? screen.colours.dim(row.text) : row.text,
    note: row.note,
  }));
  return renderRows(rows, screen.columns);
}

function labelOf({ change, names }: OutcomeRow, colours: Colours): string {
  const marks = {
    add: colours.green('+'),
    change: colours.yellow('~'),
    upgrade: colours.cyan('^'),
    remove: colours.red('-'),
  };
  return names === '' ? '' : `  ${change === undefined ? ' ' : marks[change]} ${names}`;
}

/** Returns one string per paragraph. */
export function renderRisks(screen: PlanScreen): readonly string[] {
  const { colours, columns } = screen;
  const risks = risksOf(screen);
  const section = (title: string, rows: readonly RiskRow[]): readonly string[] => renderSection(screen, title, rows);
  const erased = risks.erased.flatMap((erasure) => erasureRows(screen, erasure));
  const facts = [
    ...factLines(colours.red('Cannot be undone:'), risks.irreversible),
    ...factLines('Unavailable:', outageTexts(screen, risks.outages)),
    ...factLines('Before:', risks.before.length === 0 ? [] : [risks.before.join('; ')]),
  ];

  return [
    ...section(colours.red('Data that will be erased'), withFittingNotes(erased, columns)),
    ...(facts.length === 0 ? [] : [facts.join('\n')]),
    ...section('Gates for each node that goes down', risks.gates.flatMap(gateRows)),
    ...renderOpenConsents(screen),
    ...section('Confirmed', risks.givenConsents),
  ];
}

/** The missing consents for which no question follows. */
export function renderOpenConsents(screen: PlanScreen): readonly string[] {
  return renderSection(screen, 'Needs your consent', withoutRepeatedLabels(risksOf(screen).missingConsents));
}

/** One consent may accept several losses, and stands only beside the first. */
function withoutRepeatedLabels(rows: readonly RiskRow[]): readonly RiskRow[] {
  return rows.map((row, index) => (row.label === rows[index - 1]?.label ? { ...row, label: '' } : row));
}

function renderSection({ columns }: PlanScreen, title: string, rows: readonly RiskRow[]): readonly string[] {
  const indented = (row: RiskRow): RiskRow => (row.label === '' ? row : { ...row, label: `  ${row.label}` });
  return rows.length === 0 ? [] : [[title, ...renderRows(rows.map(indented), columns)].join('\n')];
}

/** The indentation of a row, and the gaps between its three columns. */
const ROW_SPACING = 6;

/** If the notes do not fit beside the texts, moves each below its list, so that it does not interrupt the list. */
function withFittingNotes(rows: readonly RiskRow[], columns = Infinity): readonly RiskRow[] {
  const noted = rows.filter(({ note }) => note !== undefined);
  const widest = (part: keyof RiskRow): number => Math.max(0, ...noted.map((row) => row[part]?.length ?? 0));
  if (widest('label') + widest('text') + widest('note') + ROW_SPACING <= columns) return rows;

  const moved: RiskRow[] = [];
  let listNote: string | undefined;

  for (const [index, { label, text, note }] of rows.entries()) {
    if (label !== '') listNote = note;
    moved.push({ label, text });
    const endsList = rows[index + 1]?.label !== '';
    if (endsList && listNote !== undefined) moved.push({ label: '', text: listNote });
  }

  return moved;
}

function factLines(label: string, texts: readonly string[]): readonly string[] {
  return texts.length === 0 ? [] : [[label, ...texts.map((text) => text.replace(/\.?$/, '.'))].join(' ')];
}
