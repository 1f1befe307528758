/**
 * `npm run requirements`: lists which requirements of the operators (test/requirements.json) are proven. A comment above a test names the
 * ids that it proves. A requirement is proven when a test runs a command for it. Those that only a test of the library shows are counted apart.
 * test/requirements.md gives the reason for each requirement that is not proven.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** `command`: the test runs `ichor`, as a process or in its own. `library`: it calls functions, also on simulated machines. */
export type Subject = 'command' | 'library';

const KINDS = ['capability', 'knowledge', 'rule', 'troubleshooting', 'verification', 'warning'] as const;

export interface Requirement {
  readonly kind: (typeof KINDS)[number];
  readonly text: string;
}

const root = fileURLToPath(new URL('../', import.meta.url));
const RUNS_COMMANDS = /from '[^']*\/support\/(?:cli|cli-in-process|operator-shell)\.ts'/;
const TAG = /^\s*\/\/ @proves (.+)$/gm;

/** One file has one subject: tests of the library do not belong beside tests that run commands. */
export function subjectOf(source: string): Subject {
  return RUNS_COMMANDS.test(source) ? 'command' : 'library';
}

/** The ids of the comments `// @proves S0-21 F1-7`, which stand above a test, a suite or a row of a table. */
export function idsIn(source: string): readonly string[] {
  return [...new Set([...source.matchAll(TAG)].flatMap(([, ids = '']) => ids.trim().split(/\s+/)))];
}

export function readRequirements(text: string): ReadonlyMap<string, Requirement> {
  const requirements = new Map<string, Requirement>(Object.entries(JSON.parse(text)));
  for (const [id, { kind, text: sentence }] of requirements) {
    if (!KINDS.includes(kind) || !sentence) throw new Error(`${id} needs a kind (${KINDS.join(', ')}) and a text`);
  }
  return requirements;
}

interface Proof {
  readonly subject: Subject;
  readonly file: string;
}

function collectProofs(): ReadonlyMap<string, readonly Proof[]> {
  const proofs = new Map<string, Proof[]>();
  for (const file of listTests()) {
    const source = readFileSync(`${root}${file}`, 'utf8');
    const proof = { subject: subjectOf(source), file };
    for (const id of idsIn(source)) proofs.set(id, [...(proofs.get(id) ?? []), proof]);
  }
  return proofs;
}

/** Tests of `tools/` prove nothing about the product. Under `test/`, suites that several files run have names of their own. */
function listTests(): readonly string[] {
  return ['src', 'test'].flatMap((folder) =>
    readdirSync(`${root}${folder}`, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith(folder === 'test' ? '.ts' : '.test.ts'))
      .map((file) => `${folder}/${file}`)
      .toSorted(),
  );
}

interface Row extends Requirement {
  readonly id: string;
  readonly isProven: boolean;
  readonly levels: readonly Subject[];
  readonly files: readonly string[];
}

export function surveyRequirements(): { readonly rows: readonly Row[]; readonly unknown: readonly string[] } {
  const requirements = readRequirements(readFileSync(`${root}test/requirements.json`, 'utf8'));
  const proofs = collectProofs();
  const rows = [...requirements].map(([id, requirement]): Row => {
    const own = proofs.get(id) ?? [];
    const levels = [...new Set(own.map(({ subject }) => subject))].toSorted();
    return { id, ...requirement, isProven: levels.includes('command'), levels, files: own.map(({ file }) => file) };
  });
  return { rows, unknown: [...proofs.keys()].filter((id) => !requirements.has(id)) };
}

function main(): void {
  const { rows, unknown } = surveyRequirements();
  process.stdout.write(
    process.argv.includes('--json')
      ? `${JSON.stringify({ v: 1, requirements: rows, unknown }, null, 2)}\n`
      : `${renderCounts(rows)}\n${unknown.length === 0 ? '' : `Ids that test/requirements.json does not have: ${unknown.join(', ')}\n`}`,
  );
}

function renderCounts(rows: readonly Row[]): string {
  const countsOf = (some: readonly Row[]): readonly number[] => [
    some.length,
    some.filter(({ isProven }) => isProven).length,
    some.filter(({ isProven, files }) => !isProven && files.length > 0).length,
    some.filter(({ files }) => files.length === 0).length,
  ];
  const groups = [...new Set(rows.map(({ id }) => id.split('-')[0] ?? ''))].toSorted();
  const lines = groups.map((group): readonly (string | number)[] => [
    group,
    ...countsOf(rows.filter(({ id }) => id.startsWith(`${group}-`))),
  ]);
  const [all = 0, proven = 0, inLibrary = 0] = countsOf(rows);
  return [
    ...[['group', 'all', 'command', 'library only', 'no test'], ...lines].map((cells) =>
      cells.map((cell) => String(cell).padStart(14)).join(''),
    ),
    `${proven} of ${all} are proven: a command was seen doing it. ${inLibrary} more are tested in the library only.`,
    'Each with its text and its tests: npm run --silent requirements -- --json',
  ].join('\n');
}

if (process.argv[1]?.endsWith('requirements.ts')) main();
