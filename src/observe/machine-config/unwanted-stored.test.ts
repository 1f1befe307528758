import { expect, test } from 'vitest';
import { unwantedStored } from './unwanted-stored.ts';

const config = (env: string, more = ''): string =>
  `version: v1alpha1\nmachine: { type: worker, env: { ${env} } }\ncluster: {}\n${more}`;
const hostname = (name: string): string => `---\napiVersion: v1alpha1\nkind: HostnameConfig\nhostname: ${name}\n`;

const pathsOf = (stored: string, wanted: string): readonly string[] =>
  unwantedStored({ running: config('A: "1"'), stored, wanted }).map(({ document, path }) => `${document} ${path}`);

test.each([
  ['nothing is staged', config('A: "1"'), config('A: "2"'), []],
  ['the file still wants the change', config('A: "2"'), config('A: "2"'), []],
  ['the file was reverted', config('A: "2"'), config('A: "1"'), ['v1alpha1 machine.env.A']],
  ['the file now wants another value', config('A: "2"'), config('A: "3"'), ['v1alpha1 machine.env.A']],
  ['one of two changes', config('A: "2", B: x'), config('A: "2"'), ['v1alpha1 machine.env.B']],
  ['a document', config('A: "1"', hostname('x')), config('A: "1"'), ['HostnameConfig ']],
  ['a document that is wanted', config('A: "1"', hostname('x')), config('A: "1"', hostname('x')), []],
])('unwanted staged changes: %s', (_, stored, wanted, expected) => {
  expect(pathsOf(stored, wanted)).toEqual(expected);
});
