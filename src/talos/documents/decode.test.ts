/** Decoding a config from in-memory trees must give the same values as decoding its text. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readCases } from '../../../test/support/txtar.ts';
import { TALOS_MINORS, type TalosMinor } from '../../catalog/versions.ts';
import { contextOfMinor, toEmittable, readDocuments } from '../values/document.ts';
import { dialectOf } from '../yaml/dialect.ts';
import { emit, type Emittable } from '../yaml/emit.ts';
import { decodeDocuments, decodeWritten } from './decode.ts';

const fixtures = new URL('../../../test/fixtures/talos/canonical/', import.meta.url);

function treesOf(config: string, minor: TalosMinor): readonly Emittable[] {
  const context = contextOfMinor(minor);
  try {
    return readDocuments(config, context).map((document) => toEmittable(document, context));
  } catch {
    return [];
  }
}

function read(config: ReturnType<typeof decodeDocuments>): unknown {
  return [config.documents.map(({ kind, name, document }) => ({ kind, name, document })), config.problems.length];
}

test.each(TALOS_MINORS)('on Talos %s, trees decode to the same values as their text', (minor) => {
  const configs = [...readCases(readFileSync(new URL(`${minor}.txtar`, fixtures), 'utf8')).values()].map(
    (files) => files.get('expected.yaml') ?? '',
  );
  const words = readFileSync(new URL(`quoting-${minor}.jsonl`, fixtures), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line).word);
  const worded = words.map((word) => JSON.stringify({ version: 'v1alpha1', machine: { sysctls: { k: word } } }));
  const all = [...configs, ...worded].map((config) => treesOf(config, minor)).filter((trees) => trees.length > 0);

  expect(all.length).toBeGreaterThan(100);
  for (const trees of all) {
    const text = trees.map((tree) => emit(tree, dialectOf(minor))).join('---\n');
    expect(read(decodeWritten(trees, minor)), text).toEqual(read(decodeDocuments(text, minor)));
  }
});
