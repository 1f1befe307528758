/** A new minor must inherit all behaviour of the newest one. Code that tests for exactly one minor fails here. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { NEWEST } from '../../src/catalog/versions.ts';
import type * as Library from '../../src/index.ts';
import { inputOf } from '../support/generate-fixtures.ts';
import { buildLibraryWithCopy } from '../support/other-releases.ts';
import { readCases } from '../support/txtar.ts';

const COPY = '1.77';
const FIXTURES = new URL('../fixtures/talos/', import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, FIXTURES), 'utf8');
const namesIn = (group: string) => readdirSync(new URL(`${group}/${NEWEST.minor}`, FIXTURES));
const textsIn = (group: string) => namesIn(group).map((name) => read(`${group}/${NEWEST.minor}/${name}`));
const casesIn = (archives: readonly string[]) => archives.flatMap((text) => [...readCases(text).values()]);

let ichor: typeof Library;

beforeAll(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-next-minor-'));
  ichor = createRequire(import.meta.url)(await buildLibraryWithCopy(COPY, folder));
  return () => rmSync(folder, { recursive: true });
});

function expectEqualResults<Input>(inputs: readonly Input[], run: (input: Input, talos: string) => unknown): void {
  const result = (input: Input, minor: string): string => {
    try {
      return JSON.stringify(run(input, NEWEST.patch.replace(NEWEST.minor, minor))).replaceAll(COPY, NEWEST.minor);
    } catch (reason) {
      return `refused: ${String(reason).replaceAll(COPY, NEWEST.minor)}`;
    }
  };
  const wanted = inputs.map((input) => result(input, NEWEST.minor));
  expect(wanted.filter((text) => !text.startsWith('refused')).length).toBeGreaterThan(40);
  expect(inputs.map((input) => result(input, COPY))).toEqual(wanted);
}

test('the copy generates the same configs', () => {
  const inputs = namesIn('generate').map((name) => inputOf(NEWEST.minor, name).input);
  const variants = inputs.flatMap((input) => [input, { ...input, contract: 'v1.12' }, { ...input, kubernetes: '' }]);

  expectEqualResults(variants, (input, talos) => ichor.generateConfig({ ...input, talos }));
});

test('the copy patches alike', () => {
  expectEqualResults(casesIn(textsIn('patch')), (files, talos) => {
    const patches = [...files].flatMap(([name, text]) => (name.startsWith('patch-') ? text : []));
    return ichor.patchConfig(files.get('base.yaml') ?? '', patches, talos);
  });
});

test('the copy validates alike', () => {
  expectEqualResults(casesIn(textsIn('validate')), (files, talos) =>
    ichor.validateConfig(files.get('config.yaml') ?? '', { talos, mode: 'metal' }),
  );
});

test('the copy reads and writes the same YAML', () => {
  const configs: readonly string[] = [
    ...textsIn('documents'),
    ...casesIn([read(`canonical/${NEWEST.minor}.txtar`)]).map((files) => files.get('input.yaml')),
    ...read(`odd/${NEWEST.minor}.jsonl`)
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).config),
  ];

  expectEqualResults(configs, (config, talos) => ichor.patchConfig(config, ['debug: true'], talos));
});
