import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shellWord } from './shell-word.ts';

test('plain names are not quoted', () => {
  for (const name of ['cluster.yaml', '../home/secrets.sops.yaml', 'cp-1', 'ghcr.io/siderolabs/installer:v1.13.9'])
    expect(shellWord(name)).toBe(name);
});

test('a name is quoted if the shell would split it or run part of it', () => {
  expect(shellWord('my cluster.yaml')).toBe("'my cluster.yaml'");
  expect(shellWord("it's; reboot")).toBe(`'it'\\''s; reboot'`);
  expect(shellWord('')).toBe("''");
});

test('a shell parses a quoted word back to the original text', async () => {
  const texts = await fc.sample(fc.string({ unit: 'grapheme-ascii', maxLength: 12 }), { numRuns: 300, seed: 1 });

  const read = execFileSync('sh', ['-c', `printf '%s\\n' ${texts.map(shellWord).join(' ')}`], { encoding: 'utf8' });

  expect(read).toBe(texts.map((text) => `${text}\n`).join(''));
});
