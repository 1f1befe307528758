/** Formats the `ichor outdated` table, with notes on held-back versions and the age of the release data. */
import type { ReleaseProvenance } from '../../app/outdated/knowledge.ts';
import { compare, isExact, type Update } from '../../app/outdated/updates.ts';
import type { WrittenVersion } from '../../app/outdated/write-versions.ts';
import { counted } from '../../base/plural.ts';
import { renderTable } from './table.ts';
import type { Readiness } from '../../app/outdated/readiness.ts';
import { roughDuration } from '../../base/duration.ts';
import { visibleText } from '../../base/visible-text.ts';
import { isApiOutage, lossText } from '../../app/views/plan-outages.ts';
import { risksOf } from '../../app/views/plan-risks.ts';
import { totalEstimateMs } from '../../app/views/plan-stages.ts';
import { outageTexts } from './plan-rows.ts';

export interface OutdatedRow extends Update {
  readonly name: string;
  readonly nodes: readonly string[] | undefined;
  readonly running: readonly string[];
  readonly file: string | undefined;
  readonly isOutdated: boolean;
  readonly notWritable: string | undefined;
  readonly knowledge: ReleaseProvenance;
}

export interface ReadinessRow extends Omit<Readiness, 'planned'> {
  /** What is down meanwhile, in sentences. */
  readonly outage: readonly string[];
  readonly estimateMs: number | undefined;
}

export function readinessRow({ planned, ...readiness }: Readiness): ReadinessRow {
  if (planned === undefined || planned.plan.steps.length === 0)
    return { ...readiness, outage: [], estimateMs: undefined };

  const ofApi = (planned.plan.consents ?? []).filter(isApiOutage).map((consent) => lossText(planned, consent));

  return {
    ...readiness,
    outage: [...outageTexts(planned, risksOf(planned).outages), ...ofApi],
    estimateMs: totalEstimateMs(planned),
  };
}

interface OutdatedReport {
  readonly components: readonly OutdatedRow[];
  readonly written: readonly WrittenVersion[];
  /** The reason why some running versions could not be read. */
  readonly unread: string | undefined;
  readonly upgrades: readonly ReadinessRow[];
  readonly notExamined: readonly string[];
  readonly hasFile: boolean;
}

export function renderOutdated(report: OutdatedReport, now: number): string {
  const { components, written, unread, upgrades, notExamined, hasFile } = report;
  const rows = components.map((row) => [
    titleOf(row, components),
    row.running.join(', ') || '-',
    ...(hasFile ? [row.file ?? '-'] : []),
    row.patch ?? '-',
    compatibleCell(row),
  ]);
  const gaps = [
    ...(unread === undefined ? [] : [`Could not read all running versions: ${unread}.`]),
    ...(notExamined.length === 0 ? [] : [`Not examined: ${notExamined.join('; ')}.`]),
    ...ageNotes(components, now),
  ];

  return [
    [renderTable(['COMPONENT', 'RUNNING', ...(hasFile ? ['FILE'] : []), 'PATCH', 'COMPATIBLE'], rows)],
    upgrades.map(renderReadiness),
    components.flatMap((row) => notesOf(hasFile ? row : { ...row, notWritable: undefined }, upgrades)),
    gaps,
    hasFile ? closingLines(components, written) : closingWithoutFile(report),
  ]
    .map((lines) => [...new Set(lines)].join('\n'))
    .filter(Boolean)
    .join('\n\n');
}

/** A screen has room for this many findings of one upgrade, besides the budgets that it overrides. */
const MAX_FINDINGS = 3;
const MARKS = { ready: '✓', blocked: '✗', unknown: '?' } as const;

function renderReadiness({
  name,
  version,
  state,
  blockers,
  warnings,
  outage,
  estimateMs,
  whyUnknown,
}: ReadinessRow): string {
  const time = state === 'ready' && estimateMs !== undefined ? `, about ${roughDuration(estimateMs)}` : '';
  const verdict = state === 'unknown' ? `unknown, because ${whyUnknown}` : `${state}${time}`;
  const findings = state === 'blocked' ? blockers : warnings;
  const shown = MAX_FINDINGS + findings.filter(({ rule }) => rule === 'drain-override').length;
  const more = findings.length - shown;

  return [
    `${MARKS[state]} ${name} ${version}: ${verdict}`,
    ...(state === 'blocked' || outage.length === 0 ? [] : [`    Unavailable: ${outage.join('. ')}`]),
    ...findings
      .slice(0, shown)
      .flatMap(({ message, rule, hint }) => [
        `    ${state === 'blocked' ? '' : 'warning: '}${visibleText(message)} [${rule}]`,
        ...(hint === undefined || state !== 'blocked' ? [] : [`      hint: ${visibleText(hint)}`]),
      ]),
    ...(more > 0 ? [`    and ${more} more, which --output json lists`] : []),
  ].join('\n');
}

function closingWithoutFile({ components, upgrades }: OutdatedReport): readonly string[] {
  const hasUpdate = upgrades.length > 0 || components.some(({ isOutdated }) => isOutdated);

  return [
    hasUpdate ? 'Nothing was changed. To upgrade with Ichor, run `ichor import cluster` first.' : 'No updates found.',
  ];
}

function titleOf({ name, nodes = [] }: OutdatedRow, all: readonly OutdatedRow[]): string {
  if (all.filter((other) => other.name === name).length === 1) return name;
  return `${name} (${nodes[0]}${nodes.length > 1 ? ` +${nodes.length - 1}` : ''})`;
}

/** A patch release is no less tested than what runs, so only a new minor is marked. */
function compatibleCell({ patch, compatible, isNewMajor, notTested }: OutdatedRow): string {
  const marks = [isNewMajor && 'major', compatible !== patch && notTested.length > 0 && 'not tested'].filter(Boolean);
  return `${compatible ?? '-'}${marks.length === 0 ? '' : ` (${marks.join(', ')})`}`;
}

function notesOf(
  { name, latest, compatible, heldBack, isOutdated, isNewMajor, notTested, notWritable }: OutdatedRow,
  upgrades: readonly ReadinessRow[],
): readonly string[] {
  const isBlocked = upgrades.some(
    (one) => one.name === name && one.version === heldBack?.version && one.state === 'blocked',
  );

  return [
    heldBack !== undefined && !isBlocked && `${name} ${heldBack.version} is held back: ${heldBack.why}.`,
    isNewMajor &&
      `${name} ${compatible} is a new major version, which may need different values. Read its upgrade notes.`,
    ...notTested,
    notWritable !== undefined && (isOutdated || latest === undefined) && `--write skips ${name}: ${notWritable}.`,
  ].filter((note) => note !== false);
}

function ageNotes(rows: readonly OutdatedRow[], now: number): readonly string[] {
  const failures = joinByKey(
    rows.flatMap(({ knowledge: { source = '', failure } }) =>
      failure === undefined ? [] : [[failure, source] as const],
    ),
  );
  const ages = joinByKey(
    rows.flatMap(({ name, latest, knowledge: { from, asOf } }) => {
      if (from === 'live' || latest === undefined) return [];
      const days = Math.max(0, Math.floor((now - Date.parse(asOf)) / 86_400_000));
      const origin = from === 'cache' ? 'the last lookup' : "Ichor's built-in list";
      return [[`${origin} (${asOf.slice(0, 10)}, ${counted(days, 'day')} old)`, name] as const];
    }),
  );

  return [
    ...failures.map(([failure, sources]) => `Ichor could not read the releases of ${sources}: ${failure}.`),
    ...ages.map(([age, names]) => `Versions for ${names} come from ${age}.`),
  ];
}

function joinByKey(pairs: readonly (readonly [key: string, item: string])[]): readonly (readonly [string, string])[] {
  return [...new Set(pairs.map(([key]) => key))].map((key) => [
    key,
    [...new Set(pairs.flatMap(([other, item]) => (other === key ? item : [])))].join(', '),
  ]);
}

function closingLines(rows: readonly OutdatedRow[], written: readonly WrittenVersion[]): readonly string[] {
  if (written.length > 0) {
    const files = joinByKey(written.map(({ file, name, version }) => [file, `${name} ${version}`]));
    const shared = joinByKey(
      written.flatMap(({ file, sharedWith }) => sharedWith.map((other) => [file, other] as const)),
    );

    return [
      ...files.map(([file, versions]) => `Wrote ${versions} to ${file}.`),
      ...shared.map(([file, others]) => `${file} is also used by ${others}.`),
      'Next: `ichor plan`',
    ];
  }

  const writable = rows.filter(({ notWritable }) => notWritable === undefined);
  if (writable.some(({ isOutdated }) => isOutdated))
    return [
      'Add --write to update the cluster file to the compatible versions, or --write --patch for patch releases only.',
    ];

  if (
    writable.some(
      ({ file, running }) => file !== undefined && running.some((one) => isExact(one) && compare(one, file) < 0),
    )
  )
    return ['The file has newer versions than the cluster. `ichor plan` shows the upgrade.'];

  return rows.some(({ isOutdated }) => isOutdated) ? [] : ['No updates found.'];
}
