/** The commands that Ichor's messages quote, including those that no guide or scenario makes it print. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { NOTHING_CHANGED } from '../../src/base/no-change.ts';
import { whyUnparsed } from '../../test/support/printed-commands.ts';

const SOURCE = fileURLToPath(new URL('../../src/', import.meta.url));

/** The lines of the product's code, without comments. */
const LINES = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
  .flatMap((file) =>
    readFileSync(SOURCE + file, 'utf8')
      .split('\n')
      .flatMap((text) => (/^\s*(\/\/|\/?\*)/.test(text) ? [] : { file, text })),
  );

test('every quoted command exists, and has only flags that it accepts', async () => {
  const quoted = LINES.flatMap(({ text }) =>
    [...text.matchAll(/`(ichor [a-z][^`$\\]*)\\?`/g)].map(([, line = '']) => line),
  );
  const faults = [...new Set(quoted)].map(async (line) => {
    const why = await whyUnparsed(line);
    // A sentence may name a command or a flag without its argument.
    return why === undefined || /^Expected (argument|at least|input for)/.test(why) ? [] : `${line}: ${why}`;
  });

  expect(quoted.length).toBeGreaterThan(100);
  expect((await Promise.all(faults)).flat()).toEqual([]);
});

test('no step spells out that nothing was changed, since its run could not correct that', () => {
  const spelt = LINES.filter(({ file, text }) => file.startsWith('lifecycle') && text.includes(NOTHING_CHANGED));

  expect(spelt).toEqual([]);
});

test('no remedy spells out where a setting is edited, since the doctor could not reword that for a cluster without a file', () => {
  const remedies = LINES.filter(({ file, text }) => file.startsWith('health/rules') && /^\s*remedy:/.test(text));

  expect(remedies.length).toBeGreaterThan(100);
  expect(remedies.filter(({ text }) => /\b(in|from|to) the (cluster )?file\b(?! system)/.test(text))).toEqual([]);
});
