import { describe, expect, test } from 'vitest';
import { explainBrokenYaml, invisibleCharacters } from './yaml-mistakes.ts';
import { readYamlDocument } from './yaml-text.ts';

/** Parses the text and explains the first error, as Ichor's YAML readers do. */
function explained(text: string): string | undefined {
  const [error] = readYamlDocument(text).errors;
  if (error === undefined) return undefined;
  const found = explainBrokenYaml(text, error.linePos?.[0].line ?? 1);
  return found === undefined ? error.message : `${found.line}:${found.column} ${found.message}`;
}

describe('invalid YAML is reported with its cause and position', () => {
  test.each<readonly [string, string, string]>([
    [
      'an open merge conflict',
      'a: 1\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> x\nc: 3\n',
      '2:1 an unresolved Git merge conflict',
    ],
    ['a fence of Markdown', '```yaml\na: 1\nb: 2\n```\n', '1:1 this line is a Markdown code fence'],
    [
      'a no-break space after a colon',
      'a: 1\nb:\u00A02\nc: 3\n',
      '2:3 there is an invisible character here: a no-break',
    ],
    ['a tab as indentation', 'a:\n  b: 1\n\tc: 2\n', '3:1 this line is indented with a tab'],
    [
      'a space too many',
      'a:\n  b: 1\n  c: 2\n   d: 3\n  e: 4\n',
      '4:4 this line is indented by 3 spaces, but its block is indented by 2',
    ],
    ['a space too few', 'a:\n  b:\n    c: 1\n   d: 2\n', '4:4 this line is indented by 3 spaces'],
    [
      'a space too many in a list',
      'l:\n  - a: 1\n    b: 2\n     c: 3\n',
      '4:6 this line is indented by 5 spaces, but its block is indented by 4',
    ],
  ])('%s', (_what, text, expected) => {
    expect(explained(text)).toContain(expected);
  });
});

test('invisible characters are reported in keys and values, but not in comments or emoji', () => {
  const text = 'a: "x\u00A0"\n# a\u00A0comment\nb: 👩\u200D🔧\nc\u200B: 1\n';

  expect(invisibleCharacters(text).map(({ line, column }) => [line, column])).toEqual([
    [1, 6],
    [4, 2],
  ]);
});
