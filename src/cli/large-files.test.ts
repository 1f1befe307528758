/** A cluster file and a talosconfig that exceed a limit are refused with the same words. */
import { writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { CommandFolder } from '../../test/support/cli-in-process.ts';

const aliases = Array.from({ length: 9 }, (_, level) => `a${level + 1}: &a${level + 1} [${`*a${level},`.repeat(9)}]`);

describe.each([
  ['check --file', 'ichor: 1'],
  ['doctor --talosconfig', 'context: lab'],
])('ichor %s', (command, firstLine) => {
  test.each([
    ['more than 500,000 YAML values', `list:\n${'- a\n'.repeat(3_000_000)}`],
    ['aliases up to this point expand to more than 200,000', `a0: &a0 [a]\n${aliases.join('\n')}`],
    ['nested deeper than 200 levels', `deep: ${'['.repeat(100_000)}${']'.repeat(100_000)}`],
  ])('says: %s', async (message, text) => {
    const folder = new CommandFolder();
    onTestFinished(() => folder.remove());
    writeFileSync(folder.path('large.yaml'), `${firstLine}\n${text}\n`, { mode: 0o600 });

    const { code, stdout, stderr } = await folder.run([...command.split(' '), 'large.yaml']);

    expect([code, (stdout + stderr).slice(0, 1000)]).toEqual([1, expect.stringContaining(message)]);
  });
});
