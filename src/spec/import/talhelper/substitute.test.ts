import { describe, expect, it } from 'vitest';
import { parseVariables, substitute, withoutComments } from './substitute.ts';

const variables = new Map([
  ['name', 'home'],
  ['empty', ''],
]);

describe('talhelper variables', () => {
  it.each([
    ['$name-${name}', 'home-home'],
    ['$$name costs $5', '$name costs $5'],
    ['${other:-10.0.4.1}', '10.0.4.1'],
    ['${name:+set}${other:+set}', 'set'],
    ['${empty:-else}', 'else'],
  ])('are substituted in %s', (text, result) => {
    expect(substitute(text, variables)).toMatchObject({ text: result, missing: new Set() });
  });

  it('are reported as missing if they are unset or empty', () => {
    expect([...substitute('${other} ${empty} $name', variables).missing]).toEqual(['other', 'empty']);
  });

  it('are parsed from YAML-style and shell-style lines', () => {
    expect(parseVariables('---\na: "b c" # why\nexport D=e\n# f: g\nh: i#j\nsops:\n')).toEqual(
      new Map([
        ['a', 'b c'],
        ['D', 'e'],
        ['h', 'i#j'],
      ]),
    );
  });

  it('can refer to earlier variables, except inside single quotes', () => {
    const text = 'NET: 10.0.4\nIP: ${NET}.11\nALSO="$IP/24"\nPLAIN: \'$IP\'\n';

    expect([...parseVariables(text).values()]).toEqual(['10.0.4', '10.0.4.11', '10.0.4.11/24', '$IP']);
  });

  it('cannot be block scalars, as in talhelper, and the error names the variable', () => {
    expect(() => parseVariables('A: b\nCA: |\n  -----BEGIN CERTIFICATE-----\n')).toThrow('CA is a block');
  });

  it('are ignored in comments, and stripping the comments leaves scalars unchanged', () => {
    const text = withoutComments('# $a\nmode: 0644 # $b\ntext: |\n  # stays $c\n', 'file');

    expect(text).toBe('mode: 0644\ntext: |\n  # stays $c\n');
  });
});
