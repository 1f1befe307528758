/** Finds the commands of Ichor in printed text, and asks the real parser about them. */
import { buildApplication, run, type Command } from '@stricli/core';
import { once } from '../../src/base/once.ts';
import { applicationFor } from '../../src/cli/application.ts';
import type { IchorContext } from '../../src/cli/context.ts';
import { isCommand, loadTargets } from '../../tools/reference/command-tree.ts';
import { silentContext } from './cli-in-process.ts';

/** The commands in backticks, and one that fills the line or follows "Next:". */
export function printedCommands(line: string): readonly string[] {
  const quoted = [...line.matchAll(/`(ichor [^`]+)`/g)].map(([, command = '']) => command);
  const [, alone] = /^(?:Next: )?(ichor [a-z][^`,]*)$/.exec(line.trim()) ?? [];

  return alone === undefined ? quoted : [alone];
}

const targets = once(loadTargets);

/** The parser's complaint about a command line. Undefined if it has none. */
export async function whyUnparsed(line: string): Promise<string | undefined> {
  const words = wordsOf(line).slice(1);
  if (words[0] === 'help' || words[0]?.startsWith('-') === true) return undefined;

  const all = await targets();
  const pathOf = (name: string): readonly string[] => name.split(' ');
  const named = all.findLast(({ name }) => name !== '' && pathOf(name).every((word, index) => words[index] === word));
  if (named === undefined) return 'there is no such command';

  // A group, such as `ichor backup`, may have a default command.
  const command = isCommand(named)
    ? named.target
    : 'getDefaultCommand' in named.target && named.target.getDefaultCommand();
  if (!command) return words.length === pathOf(named.name).length ? undefined : 'there is no such command';

  const why = (await parserErrors(command, words.slice(pathOf(named.name).length))).trim();
  // The reader replaces a word in capitals.
  return why === '' || /^Failed to parse "[A-Z]+"/.test(why) ? undefined : why;
}

/** What the real parser says about the words. The command itself does not run. */
export async function parserErrors(command: Command<IchorContext>, words: readonly string[]): Promise<string> {
  const { context, written } = silentContext('/');
  const { config } = await applicationFor([]);
  const idle = { ...command, loader: async () => () => undefined };
  await run(buildApplication(idle, { name: 'ichor', scanner: config.scanner }), words, context);
  return written.stderr;
}

/** The words of a line up to its first redirection, pipe or comment. */
export function wordsOf(line: string): readonly string[] {
  const [command = ''] = line.split(/ (?:[<>|#]|&&) /);
  return (command.match(/(?:'[^']*'|"[^"]*"|[^\s'"])+/g) ?? []).map((word) => word.replace(/^(['"])(.*)\1$/, '$2'));
}
