import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { filledPatch } from './patch-variables.ts';

const variables = new Map([
  ['KEY', 'a: "b" # {c}'],
  ['PORT', '6443'],
]);

describe('variables in patches', () => {
  it.each([
    ['key: ${KEY}', { key: 'a: "b" # {c}' }],
    ['environment: ["TS_AUTHKEY=${KEY}"]', { environment: ['TS_AUTHKEY=a: "b" # {c}'] }],
    ['port: ${PORT}', { port: 6443 }],
    ['port: "${PORT}"', { port: '6443' }],
    ['other: ${HOME}, ${KEY}', { other: '${HOME}, a: "b" # {c}' }],
  ])('%s', (text, value) => {
    expect(parse(filledPatch(text, variables))).toEqual(value);
  });

  it.each(['0600', '0o600', '0x1F', '12345678901234567890', '1.10'])(
    'the number %s keeps its spelling, because Talos parses numbers by different rules',
    (number) => {
      const text = `machine:\n  files:\n    - content: "PASSWORD=\${KEY}"\n      permissions: ${number}\n`;
      expect(filledPatch(text, new Map([['KEY', 'abc']]))).toBe(text.replace('${KEY}', 'abc'));
    },
  );

  it('a patch that uses no declared variable is unchanged', () => {
    expect(filledPatch('a:   "${HOME}" # why', variables)).toBe('a:   "${HOME}" # why');
  });
});
