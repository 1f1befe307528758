import { expect, test } from 'vitest';
import { conditional, cure, inspect, resolveRemedies } from './remedy.ts';
import { RULES } from './rules/all.ts';

const parts = RULES.flatMap(({ remedy }) => remedy);

test('no rule has a command in the prose of its remedy', () => {
  expect(parts.filter((part) => typeof part === 'string' && /`(ichor|kubectl|talosctl|flux) /.test(part))).toEqual([]);
});

test('a cure leaves nothing to fill in, and gives no consent', () => {
  const words = parts.flatMap((part) => (typeof part === 'object' && part.role === 'cure' ? part.argv : []));

  expect(words.filter((word) => word !== 'NODE' && /^([A-Z_]+|--yes|--confirm)$/.test(word))).toEqual([]);
});

test('a fault of several nodes is fixed on each, and inspected on the first', () => {
  const remedy = [inspect('ichor logs NODE'), '; ', cure('ichor reboot NODE'), '; ', conditional('ichor apply')];

  const { text, commands } = resolveRemedies(['a', 'b', 'c', 'd'].map((node) => ({ node, remedy })));

  expect(text).toBe(
    '`ichor logs a`; `ichor reboot a` and `ichor reboot b` and `ichor reboot c` (likewise for 1 more); `ichor apply`',
  );
  expect(commands.filter(({ role }) => role === 'cure').map(({ argv }) => argv[2])).toEqual(['a', 'b', 'c', 'd']);
});

test('a name from the cluster stays one argument', () => {
  expect(resolveRemedies([{ remedy: [cure('kubectl uncordon', 'a; b')] }])).toEqual({
    text: "`kubectl uncordon 'a; b'`",
    commands: [{ role: 'cure', argv: ['kubectl', 'uncordon', 'a; b'] }],
  });
});
