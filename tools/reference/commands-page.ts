/** `commands.md`: the help of every command, as the program prints it. */
import { run } from '@stricli/core';
import { applicationFor } from '../../src/cli/application.ts';
import { VARIABLES } from '../../src/reference/computer.ts';
import { silentContext } from '../../test/support/cli-in-process.ts';
import { isCommand, loadTargets } from './command-tree.ts';
import { code, fenced, link, page, table } from './markdown.ts';

export async function commandsPage(): Promise<string> {
  const targets = await loadTargets();
  const blocks: string[] = [];

  for (const group of new Set(targets.map((one) => one.group))) {
    blocks.push(`## ${group}`);
    for (const named of targets.filter((one) => one.group === group)) {
      const help = isCommand(named) ? fenced('text', await helpOf(named.name)) : `${named.target.brief}.`;
      blocks.push(`### ichor ${named.name}`, help);
    }
  }

  const commands = targets.filter(isCommand);
  return page(
    'Commands',
    `\`ichor help COMMAND\` prints the same text. See also [exit codes](exit-codes.md), [JSON output](json-output.md) and the ${link('Environment', 'environment')}.`,
    table(
      ['Task', 'Command', 'What it does'],
      commands.map(({ name, group, target }, index) => [
        commands[index - 1]?.group === group ? '' : group,
        link(`ichor ${name}`, code(name)),
        target.brief,
      ]),
    ),
    blocks,
    '## Environment',
    table(
      ['Variable', 'Meaning'],
      Object.entries(VARIABLES).map(([names, meaning]) => [names.split(', ').map(code).join(', '), meaning]),
    ),
    'Ichor gives the programs of gates `ICHOR_CLUSTER`, `ICHOR_NODE` and `ICHOR_WHEN`.\nThose under `power.command` get `ICHOR_CLUSTER`, `ICHOR_NODE`, `ICHOR_POWER`, `ICHOR_BOOT` and `ICHOR_BOOT_URL`.',
  );
}

/** Without the lines that every command has. */
async function helpOf(name: string): Promise<readonly string[]> {
  const { context, written } = silentContext('/');
  const words = [...name.split(' '), '--help'];
  await run(await applicationFor(words), words, context);

  return written.stdout
    .replace(`  ichor ${name} -h\n`, '')
    .replace(/^ +-h +--help .*\n(?: .*\n)*/m, '')
    .replace('FLAGS\n\n', '')
    .trimEnd()
    .split('\n');
}
