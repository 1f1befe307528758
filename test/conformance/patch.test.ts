import { isRecord } from '../../src/base/record.ts';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { TALOS_MINORS, type TalosMinor } from '../../src/catalog/versions.ts';
import { documentTable } from '../../src/talos/documents/tables.ts';
import { patchConfig } from '../../src/talos/patch/patch.ts';
import { PatchRefused } from '../../src/talos/patch/refusal.ts';
import { readCases } from '../support/txtar.ts';
import { corpusOf, Draw } from './mutate.ts';
import { mutatedPatch } from './mutate-patch.ts';
import type { PatchCase } from './mutate-patch.ts';
import { openOracle } from './oracle.ts';
import type { OracleAnswer } from './oracle.ts';
import { documentValue } from './random-config.ts';
import { SCALE } from './scale.ts';
import { MACHINERY } from './verdicts.ts';

const RUNS = 300 * SCALE;

/** JSON is YAML; escapes of characters beyond U+FFFF do not occur here. */
function configOf(values: readonly Record<string, unknown>[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('---\n');
}

/** As a person writes it. */
function blocksOf(values: readonly Record<string, unknown>[]): string {
  return values.map((value) => stringify(value, { version: '1.1', lineWidth: 0 })).join('---\n');
}

function ours(config: string, patches: readonly string[], minor: TalosMinor): string {
  try {
    return patchConfig(config, patches, MACHINERY[minor]).text;
  } catch (error) {
    if (error instanceof PatchRefused) return `refused: ${error.stage}`;
    throw error;
  }
}

function theirs(answer: OracleAnswer | undefined): string {
  return answer?.stage === undefined ? (answer?.text ?? '') : `refused: ${answer.stage}`;
}

/** Somewhere in the value, something is deleted. */
function withDelete(value: Record<string, unknown>, at: readonly number[]): Record<string, unknown> {
  const keys = Object.keys(value).filter((key) => !['apiVersion', 'kind', 'name', 'version'].includes(key));
  const [first = 0, ...rest] = at;
  const key = keys[first % Math.max(1, keys.length)];
  if (key === undefined) return { ...value, $patch: 'delete' };

  const inner = value[key];
  if (rest.length > 0 && isRecord(inner)) return { ...value, [key]: withDelete(inner, rest) };
  if (rest.length > 0 && Array.isArray(inner) && isRecord(inner[0]))
    return { ...value, [key]: [{ ...inner[0], $patch: 'delete' }] };

  return { ...value, [key]: { $patch: 'delete' } };
}

/** Every path of a JSON value, as JSON pointers. */
function pointersOf(value: unknown, path = ''): readonly string[] {
  if (typeof value !== 'object' || value === null) return [path];
  const inner = Object.entries(value).flatMap(([key, child]) =>
    pointersOf(child, `${path}/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`),
  );
  return [path, ...inner];
}

function operation(pointers: readonly string[]): fc.Arbitrary<Record<string, unknown>> {
  const place = fc.oneof(
    fc.constantFrom(...pointers),
    fc.constantFrom(...pointers).map((path) => `${path}/x`),
    fc.constantFrom(...pointers).map((path) => `${path}/-`),
    fc.constantFrom(...pointers).map((path) => `${path}/0`),
  );
  const long =
    'a long text with many words in it so that it has to be folded at the eightieth column of the line, twice even if it goes on like this for a while';
  const value = fc.constantFrom<unknown>(
    'a',
    '',
    'yes',
    'off',
    1,
    1.5,
    1e6,
    12345678,
    true,
    null,
    [],
    {},
    ['x', ['y', { z: 1 }]],
    { b: [1, { c: 'd' }], a10: 1, a9: 2 },
    long,
    `'${long}`,
    `- ${long}`,
    'line\nbreak',
    '12:30',
    '0x1F',
    '2026-01-01',
  );

  return fc.oneof(
    fc.record({ op: fc.constantFrom('add', 'replace', 'test'), path: place, value }),
    fc.record({ op: fc.constant('remove'), path: place }),
    fc.record({ op: fc.constantFrom('move', 'copy'), from: place, path: place }),
  );
}

/** Talos takes an argument without a line break for the name of a file. */
function isFileName({ error = '' }: OracleAnswer): boolean {
  return error.startsWith('open ');
}

/** Ichor reads values at once, Talos some never: a core tag on a text that it does not fit, within what the patch deletes. */
function isUnreadTag(patches: readonly string[], mine: string): boolean {
  return mine === 'refused: load-patch' && patches.some((text) => /!!(?:null|timestamp|int|bool|float) /.test(text));
}

function recordedPatches(minor: TalosMinor): readonly PatchCase[] {
  const folder = join('test', 'fixtures', 'talos', 'patch', minor);
  return readdirSync(folder)
    .toSorted()
    .flatMap((file) => [...readCases(readFileSync(join(folder, file), 'utf8')).values()])
    .map((files) => ({
      config: files.get('base.yaml') ?? '',
      patches: [...files].filter(([name]) => name.startsWith('patch-')).map(([, text]) => text),
    }));
}

for (const minor of TALOS_MINORS) {
  const oracle = openOracle(`oracle-${minor}`);
  afterAll(async () => oracle?.close());
  const table = documentTable(minor);
  const kind = fc.oneof(
    { weight: 1, arbitrary: fc.constant('v1alpha1') },
    { weight: 2, arbitrary: fc.constantFrom(...table.kinds.keys()) },
  );

  test.skipIf(oracle === undefined)(
    `${RUNS} random configs are patched as Talos ${minor} patches them, refusals included`,
    async () => {
      const several = fc.uniqueArray(kind, { minLength: 1, maxLength: 3 });
      const documents = (kinds: readonly string[]) => fc.tuple(...kinds.map((chosen) => documentValue(table, chosen)));
      const merges = several.chain((kinds) =>
        fc.tuple(
          documents(kinds),
          fc.array(fc.oneof(documents(kinds), several.chain(documents)), { minLength: 1, maxLength: 2 }),
          fc.boolean(),
        ),
      );

      await fc.assert(
        fc.property(merges, async ([base, patches, isBlock]) => {
          const config = configOf(base);
          const texts = patches.map((patch) => (isBlock ? blocksOf(patch) : configOf(patch)));
          const answer = await oracle?.ask({ op: 'patch', config, patches: texts });

          expect(ours(config, texts, minor)).toBe(theirs(answer));
        }),
        { numRuns: RUNS },
      );
    },
  );

  test.skipIf(oracle === undefined)(
    `${RUNS} random deletes do what they do in Talos ${minor}, refusals included`,
    async () => {
      const deletes = kind.chain((chosen) =>
        fc.tuple(
          documentValue(table, chosen),
          documentValue(table, chosen),
          fc.boolean(),
          fc.array(fc.nat(9), { minLength: 1, maxLength: 4 }),
        ),
      );

      await fc.assert(
        fc.property(deletes, async ([base, other, isOwn, at]) => {
          const config = configOf([base]);
          const patch = configOf([withDelete(isOwn ? base : other, at)]);
          const answer = await oracle?.ask({ op: 'patch', config, patches: [patch] });

          expect(ours(config, [patch], minor)).toBe(theirs(answer));
        }),
        { numRuns: RUNS },
      );
    },
  );

  test.skipIf(oracle === undefined)(
    `${RUNS} random JSON patches do what they do in Talos ${minor}, refusals included`,
    async () => {
      const legacy = documentValue(table, 'v1alpha1').chain((base) =>
        fc.tuple(
          fc.constant(base),
          fc.array(operation(pointersOf(base)), { minLength: 1, maxLength: 3 }),
          fc.boolean(),
        ),
      );

      await fc.assert(
        fc.property(legacy, async ([base, operations, isFirstMerged]) => {
          const config = configOf([base]);
          const patch = JSON.stringify(operations);
          const patches = isFirstMerged ? ['machine: {type: worker}\n', patch] : [patch];
          const answer = await oracle?.ask({ op: 'patch', config, patches });

          expect(ours(config, patches, minor)).toBe(theirs(answer));
        }),
        { numRuns: RUNS },
      );
    },
  );

  test.skipIf(oracle === undefined)(
    `${RUNS} recorded patches, written wrong in every way, do what they do in Talos ${minor}`,
    async () => {
      const cases = recordedPatches(minor);
      const bases = cases.map(({ config }) => config);
      const material = { bases, corpus: corpusOf(bases) };
      const draw = new Draw(SCALE + Number(minor.slice(2)));

      const wrong: PatchCase[] = [];
      for (let count = 0; count < RUNS; count += 1) {
        const { config, patches } = mutatedPatch(cases, material, draw);
        const answer = await oracle?.ask({ op: 'patch', config, patches });
        const mine = ours(config, patches, minor);
        if (mine === theirs(answer) || answer === undefined || isFileName(answer)) continue;
        if (!isUnreadTag(patches, mine)) wrong.push({ config, patches });
      }

      expect(wrong).toEqual([]);
    },
  );
}
