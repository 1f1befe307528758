/** Formats the `ichor outdated` table, with notes on held-back versions and the age of the release data. */
import type { ReleaseProvenance } from '../../app/outdated/knowledge.ts';
import { compare, isExact, type Update } from '../../app/outdated/updates.ts';
import type { WrittenVersion } from '../../app/outdated/write-versions.ts';
import { counted } from '../../base/plural.ts';
import { renderTable } from './table.ts';

export interface OutdatedRow extends Update {
  readonly name: string;
  readonly nodes: readonly string[] | undefined;
  readonly running: readonly string[];
  readonly file: string | undefined;
  readonly isOutdated: boolean;
  readonly notWritable: string | undefined;
  readonly knowledge: ReleaseProvenance;
}

interface OutdatedReport {
  readonly components: readonly OutdatedRow[];
  readonly written: readonly WrittenVersion[];
  /** The reason why some running versions could not be read. */
  readonly unread: string | undefined;
}

export function renderOutdated({ components, written, unread }: OutdatedReport, now: number): string {
  const rows = components.map((row) => [
    titleOf(row, components),
    row.running.join(', ') || '-',
    row.file ?? '-',
    row.patch ?? '-',
    compatibleCell(row),
  ]);
  const gaps = [
    ...(unread === undefined ? [] : [`Could not read all running versions: ${unread}.`]),
    ...ageNotes(components, now),
  ];

  return [
    [renderTable(['COMPONENT', 'RUNNING', 'FILE', 'PATCH', 'COMPATIBLE'], rows)],
    components.flatMap(notesOf),
    gaps,
    closingLines(components, written),
  ]
    .map((lines) => [...new Set(lines)].join('\n'))
    .filter(Boolean)
    .join('\n\n');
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

function notesOf({
  name,
  latest,
  compatible,
  heldBack,
  isOutdated,
  isNewMajor,
  notTested,
  notWritable,
}: OutdatedRow): readonly string[] {
  return [
    heldBack !== undefined && `${name} ${heldBack.version} is held back: ${heldBack.why}.`,
    isNewMajor && `${name} ${compatible} is a new major version, which may need other values: read its upgrade notes.`,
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
      const origin = from === 'cache' ? 'the last lookup' : "Ichor's own list";
      return [[`${origin} of ${asOf.slice(0, 10)}, which is ${counted(days, 'day')} old`, name] as const];
    }),
  );

  return [
    ...failures.map(([failure, sources]) => `Ichor could not read ${sources}: ${failure}.`),
    ...ages.map(([age, names]) => `The versions of ${names} are from ${age}.`),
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
    return ['Add --write to use the compatible versions, or --write --patch for the patch releases.'];
  if (
    writable.some(
      ({ file, running }) => file !== undefined && running.some((one) => isExact(one) && compare(one, file) < 0),
    )
  )
    return ['The file is ahead of the cluster: `ichor plan` shows the upgrade.'];

  return rows.some(({ isOutdated }) => isOutdated) ? [] : ['No update is known.'];
}
