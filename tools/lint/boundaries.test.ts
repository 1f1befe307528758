/** Rules about what code may name, which no import rule can state. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const root = new URL('../../src/', import.meta.url);
const sources = readdirSync(root, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
  .map((path) => ({ path, text: readFileSync(new URL(path, root), 'utf8') }));

function linesWith(pattern: RegExp, isRuled: (path: string) => boolean): readonly string[] {
  const ruled = sources.filter(({ path }) => isRuled(path));
  expect(ruled.length).toBeGreaterThan(0);
  return ruled.flatMap(({ path, text }) =>
    text.split('\n').flatMap((line) => (pattern.test(line) ? `${path}: ${line}` : [])),
  );
}

test("planners and operations get members and Nodes from the inventory, never from the observation's lists", () => {
  const raw = /\w\.(members|others|served)\b|listedMembers|kubernetes(\)\?|\.value)\.nodes/;

  expect(
    linesWith(raw, (path) =>
      /^lifecycle\/.*(\/plan-(?!addons)|\/planner|-operation\.ts|core\/plan\/(?!machines))/.test(path),
    ),
  ).toEqual([]);
});

test('the engine, the runner and the invariants know no kind of step by its name, and read no argument', () => {
  const kinds = sources.flatMap(
    ({ text }) => /defineStep<\w+>\(\{\n(?: {2}\.\.\.\w+,\n)? {2}kind: '([\w-]+)'/.exec(text)?.[1] ?? [],
  );
  const named = new RegExp(`kind [!=]== '(${kinds.join('|')})'|\\bargs\\b`);

  expect(kinds.length).toBeGreaterThan(40);
  expect(
    linesWith(named, (path) =>
      /^lifecycle\/core\/(engine\/|runner\/runner|runner\/reading|plan\/invariants)/.test(path),
    ),
  ).toEqual([]);
});

test('only the list of records names what Ichor writes into a cluster', () => {
  // The simulator may not import that list, and only reads the label of a probe.
  expect(
    linesWith(/['`]ichor\.dev\//, (path) => !['kubernetes/records.ts', 'sim/cluster/probe-pods.ts'].includes(path)),
  ).toEqual([]);
});

test('only the files that show values import the guesses', () => {
  expect(linesWith(/\/guesses\.ts'/, (path) => !/^talos\/settings\/(shown|value-text)\.ts$/.test(path))).toEqual([]);
});
