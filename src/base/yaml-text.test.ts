import { expect, test } from 'vitest';
import { plainYaml, readYamlDocument, YAML_LIMITS } from './yaml-text.ts';

const messages = (text: string): readonly string[] => readYamlDocument(text).errors.map(({ message }) => message);

test('an anchor may be used many times, but a duplicate key is an error', () => {
  const document = readYamlDocument(`a: &a [1, 2]\nl: [${Array(300).fill('*a').join(', ')}]\n`);

  expect(document.errors).toEqual([]);
  expect(plainYaml(document)).toMatchObject({ l: Array(300).fill([1, 2]) });
  expect(readYamlDocument('a: 1\nb: 2\na: 3\n').errors).toMatchObject([{ code: 'DUPLICATE_KEY', pos: [10, 11] }]);
});

test('exponentially expanding aliases are refused with an error that names the limit', () => {
  const levels = Array.from(
    { length: 9 },
    (_, level) => `a${level + 1}: &a${level + 1} [${Array(10).fill(`*a${level}`).join(',')}]`,
  );

  expect(messages(`a0: &a0 [1]\n${levels.join('\n')}\n`).join()).toContain('more than 200,000 values');
  expect(messages('a: &a [*a]\n').join()).toContain('no complete anchor');
});

test.each([YAML_LIMITS.levels + 1, 1000, 20_000])(
  '%i levels of nesting are refused with an error that names the limit',
  (levels) => {
    expect(messages('['.repeat(levels) + ']'.repeat(levels)).join()).toContain('deeper than 200 levels');
  },
);

test('nesting within the limit is accepted', () => {
  const levels = YAML_LIMITS.levels - 1;

  expect(messages('['.repeat(levels) + ']'.repeat(levels))).toEqual([]);
});
