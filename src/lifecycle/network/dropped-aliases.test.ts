import { expect, test } from 'vitest';
import { withoutAliases } from './dropped-aliases.ts';

const config = (...documents: readonly string[]): string => documents.map((one) => `${one}\n`).join('---\n');
const ALIAS = 'kind: LinkAliasConfig\nname: primary';
const BOND = 'kind: BondConfig\nname: bond0';
const on = (link: string): readonly string[] => [
  `kind: LinkConfig\nname: ${link}`,
  `kind: Layer2VIPConfig\nname: 10.0.4.100\nlink: ${link}`,
];

test.each([
  ['goes for a bond', config(BOND), config(ALIAS, ...on('eno1'))],
  ['stays beside a bond', config(ALIAS, BOND), undefined],
  ['goes, and the card keeps its addresses', config(...on('eno1')), undefined],
])('the alias %s', (_, next, expected) => {
  const running = config(ALIAS, ...on('primary'));

  expect(withoutAliases({ running, next }, [{ name: 'eno1', alias: 'primary', altNames: [] }])).toBe(expected);
});

test.each([
  ['net0', 'net%d', 'net%d', false],
  ['net12', 'net%d', 'net%d', false],
  ['lan10', 'lan1%d', 'lan1%d', false],
  ['net0', 'net%d', 'net0', false],
  ['net0', 'net%d', 'lan%d', true],
  ['network', 'network', 'net%d', true],
])('beside a bond, the link %s of the alias %s is renamed for the alias %s: %s', (alias, before, after, isRenamed) => {
  const configWith = (name: string): string => config(`kind: LinkAliasConfig\nname: ${name}`, BOND, ...on(alias));
  const change = { running: configWith(before), next: configWith(after) };

  expect(withoutAliases(change, [{ name: 'eno1', alias, altNames: [] }]) !== undefined).toBe(isRenamed);
});
