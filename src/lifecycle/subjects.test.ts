import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { stepOf } from '../../test/support/step-table.ts';
import { kindOf } from './core/step/step-kind.ts';
import { bindStep, SUBJECTS } from './subjects.ts';

const HERE = new URL('./', import.meta.url);

test('the list names every folder', () => {
  const folders = readdirSync(HERE, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? entry.name : [],
  );

  expect(Object.keys(SUBJECTS).toSorted()).toEqual(folders.toSorted());
});

test.each(Object.entries(SUBJECTS))('the entry of %s lists all its kinds of steps', async (folder, listed) => {
  const files = readdirSync(new URL(folder, HERE), { recursive: true, encoding: 'utf8' }).filter((name) =>
    /(?<!\.test)\.ts$/.test(name),
  );
  const modules = await Promise.all(files.map((name) => import(new URL(`${folder}/${name}`, HERE).href)));

  const defined = modules.flatMap(Object.values).flatMap((value) => (value?.among === undefined ? [] : value.kind));

  expect(new Set(listed.map(({ kind }) => kind))).toEqual(new Set(defined));
});

test('a step gets its kind back after a trip through JSON', () => {
  for (const kind of Object.values(SUBJECTS).flat())
    expect(kindOf(bindStep(JSON.parse(JSON.stringify(stepOf(kind, {})))))).toBe(kind);
});
