/** Every command has help that fits a terminal, examples that its flags accept, and a documented JSON output. */
import { describe, expect, it } from 'vitest';
import { OPERATION_COMMANDS } from '../../src/cli/commands.ts';
import { rebootCommand, rollbackCommand } from '../../src/cli/commands/reboot.ts';
import { OUTPUTS } from '../../src/cli/output-schemas.ts';
import { EXAMPLES } from '../../src/reference/examples.ts';
import { outputSummary } from '../../src/reference/outputs.ts';
import { runInProcess } from '../../test/support/cli-in-process.ts';
import { parserErrors, wordsOf } from '../../test/support/printed-commands.ts';
import { isCommand, loadTargets } from './command-tree.ts';

const targets = await loadTargets();
const commands = targets.filter(isCommand);

describe('examples', () => {
  it('exist in src/reference/examples.ts for every command, and for nothing else', () => {
    const withExamples = Object.keys(EXAMPLES).filter((name) => (EXAMPLES[name] ?? []).length > 0);

    expect(withExamples.toSorted()).toEqual(commands.map(({ name }) => name).toSorted());
  });

  it.each(commands)('of $name are accepted by its flags', async ({ name, target }) => {
    for (const [line] of EXAMPLES[name] ?? []) {
      const words = wordsOf(line).slice(1);
      // A default command, such as that of `ichor backup`, can be left out.
      const path = name.split(' ').filter((word, index) => words[index] === word);

      expect(`${line} `.startsWith(`ichor ${name.split(' ')[0]} `), line).toBe(true);
      expect(await parserErrors(target, words.slice(path.length)), line).toBe('');
    }
  });

  it('are refused by that check when a flag or an argument is wrong', async () => {
    expect(await parserErrors(rebootCommand, ['w-1', '--now'])).toContain('--now');
    expect(await parserErrors(rollbackCommand, [])).toContain('NODE');
  });
});

it.each(targets)(
  'the help of $name begins with its summary, fits 80 columns and ends with its examples',
  async ({ name, target }) => {
    const { code, stdout } = await runInProcess([...name.split(' '), '--help'], '/');

    expect(code).toBe(0);
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(target.brief);
    expect(stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
    for (const [line] of EXAMPLES[name] ?? []) expect(stdout.split('\nEXAMPLES\n')[1]).toContain(`  ${line}\n`);
  },
);

it('every command that prints JSON has a schema, and a sentence in src/reference/outputs.ts', () => {
  const printing = commands
    .filter(({ target }) => /"output":\{[^}]*"json"/.test(JSON.stringify(target.parameters.flags ?? {})))
    .map(({ name }) => name);

  expect(printing.filter((name) => !(name in OUTPUTS))).toEqual([]);
  expect(Object.keys(OUTPUTS).filter((name) => outputSummary(name, OPERATION_COMMANDS) === undefined)).toEqual([]);
});
