import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { idsIn, readRequirements, subjectOf, surveyRequirements } from './requirements.ts';

it('a requirement is proven by a tag, and not by a mention in a title or a text', () => {
  const source = [
    '// @proves F1-7 S0-21',
    "describe('S4-1 a LAN inside 100.64/10', () => {",
    '  // @proves S0-21',
    "  it('is found', () => { const note = '// @proves S4-2'; });",
    '});',
  ].join('\n');

  expect(idsIn(source)).toEqual(['F1-7', 'S0-21']);
});

it.each([
  ["import { Sandbox, startSimulator } from '../support/cli.ts';", 'command'],
  ["import { runInProcess } from '../../../test/support/cli-in-process.ts';", 'command'],
  ["import { loadSound } from '../support/cluster-file.ts';", 'library'],
  ["import { renderAll } from '../../src/cli/cluster/render.ts';", 'library'],
])('a file with %s tests the %s', (source, subject) => {
  expect(subjectOf(source)).toBe(subject);
});

it('refuses a requirement without a text, or of an unknown kind', () => {
  expect(readRequirements('{"S0-1":{"kind":"rule","text":"One."}}').get('S0-1')).toEqual({
    kind: 'rule',
    text: 'One.',
  });
  expect(() => readRequirements('{"S0-1":{"kind":"rule","text":""}}')).toThrow('S0-1');
  expect(() => readRequirements('{"S0-2":{"kind":"R","text":"Two."}}')).toThrow('S0-2');
});

it('every requirement has a test by a command, or else its reason in test/requirements.md', () => {
  const { rows, unknown } = surveyRequirements();
  const listed =
    readFileSync(new URL('../test/requirements.md', import.meta.url), 'utf8').match(/\b[SF][0-4]-\d+\b/g) ?? [];

  expect(unknown).toEqual([]);
  expect(listed.toSorted()).toEqual(rows.flatMap(({ id, isProven }) => (isProven ? [] : id)).toSorted());
});
