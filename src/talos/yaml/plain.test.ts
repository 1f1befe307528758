import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseDocuments } from './parse.ts';
import { plainValue, textOfPlain } from './plain.ts';

test.each([
  'a: 1\nb: [x, "1", 1.5, true, null]\nc:\n    - d: ""\n      e: 0x10\n',
  '|\n    version: v1alpha1\n    machine: {}\n',
  'since: 2026-01-02T03:04:05.678Z\nmac: 00:23:24:00:00:01\nmode: "0644"\n',
  'base: &base {x: 1}\nother: *base\n',
  '{}\n',
  '12: twelve\n',
])('plain values match the result of the `yaml` package: %j', (text) => {
  const [document] = parseDocuments(text, '1.14');

  expect(document && plainValue(document)).toEqual(parse(text));
});

test('a value is written in the format of Talos resources, and round-trips', () => {
  const value = {
    since: '2026-01-02T03:04:05Z',
    mac: '00:23:24:00:00:01',
    empty: { list: [], map: {}, text: '' },
    left: undefined,
    words: ['yes', 'true', '12', 'plain text'],
    counts: [1, 1.5, null, true],
  };

  const text = textOfPlain(value);

  expect(text).toBe(`since: 2026-01-02T03:04:05Z
mac: "00:23:24:00:00:01"
empty:
    list: []
    map: {}
    text: ""
words:
    - "yes"
    - "true"
    - "12"
    - plain text
counts:
    - 1
    - 1.5
    - null
    - true
`);
  expect(parseDocuments(text, '1.14').map(plainValue)).toEqual([JSON.parse(JSON.stringify(value))]);
});
