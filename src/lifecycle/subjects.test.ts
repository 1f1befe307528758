import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { stepOf } from '../../test/support/step-table.ts';
import { kindOf } from './core/step/step-kind.ts';
import { bindStep, SUBJECTS } from './subjects.ts';

const HERE = new URL('./', import.meta.url);

function sourcesOf(folder: string) {
  return readdirSync(new URL(folder, HERE), { recursive: true, encoding: 'utf8' })
    .filter((name) => /(?<!\.test)\.ts$/.test(name))
    .map((name) => `${folder}/${name}`);
}

/** Finds a subject's step kinds in the strings of a folder. One-word kinds are skipped: impacts and consents have the same names. */
function mentions(folder: string, subject: string) {
  const kinds = (SUBJECTS[subject] ?? []).map(({ kind }) => kind).filter((kind) => kind.includes('-'));
  return sourcesOf(folder).flatMap((file) => {
    const code = readFileSync(new URL(file, HERE), 'utf8').replaceAll(/\/\*\*.*?\*\//gs, '');
    return kinds.filter((kind) => new RegExp(`['\`]${kind}['/]`).test(code)).map((kind) => `${file}: ${kind}`);
  });
}

const foldersExcept = (folder: string) => Object.keys(SUBJECTS).filter((other) => other !== folder);

test("the core never refers to another folder's step kinds by name", () => {
  expect(foldersExcept('core').flatMap((subject) => mentions('core', subject))).toEqual([]);
});

test('no folder but `volumes` refers to the volume step kinds by name', () => {
  expect(mentions('volumes', 'volumes')).not.toEqual([]);
  expect(foldersExcept('volumes').flatMap((folder) => mentions(folder, 'volumes'))).toEqual([]);
});

test('SUBJECTS lists every folder', () => {
  const folders = readdirSync(HERE, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? entry.name : [],
  );

  expect(Object.keys(SUBJECTS).toSorted()).toEqual(folders.toSorted());
});

test.each(Object.entries(SUBJECTS))('the entry of %s lists all its kinds of steps', async (folder, listed) => {
  const modules = await Promise.all(sourcesOf(folder).map((file) => import(new URL(file, HERE).href)));

  const defined = modules.flatMap(Object.values).flatMap((value) => (value?.among === undefined ? [] : value.kind));

  expect(new Set(listed.map(({ kind }) => kind))).toEqual(new Set(defined));
});

test("bindStep restores a step's kind after a JSON round trip", () => {
  for (const kind of Object.values(SUBJECTS).flat())
    expect(kindOf(bindStep(JSON.parse(JSON.stringify(stepOf(kind, {})))))).toBe(kind);
});
