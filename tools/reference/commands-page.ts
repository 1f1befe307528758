/** `commands.md`: the help of every command, with the flags that many share listed once. */
import { VARIABLES } from '../../src/reference/computer.ts';
import { helpOf, type Help, type Parameter } from './command-help.ts';
import { isCommand, loadTargets } from './command-tree.ts';
import { code, fenced, link, page, prose, table } from './markdown.ts';

export async function commandsPage(): Promise<string> {
  const targets = await loadTargets();
  const commands = targets.filter(isCommand);
  const helps = new Map<string, Help>();
  for (const { name } of commands) helps.set(name, await helpOf(name));

  const common = commonFlags([...helps.values()]);
  const blocks: string[] = [];

  for (const group of new Set(targets.map((one) => one.group))) {
    blocks.push(`## ${group}`);
    for (const named of targets.filter((one) => one.group === group)) {
      const help = helps.get(named.name);
      blocks.push(
        `### ichor ${named.name}`,
        ...(help === undefined ? [`${named.target.brief}.`] : blocksOf(help, common)),
      );
    }
  }

  return page(
    'Commands',
    `\`ichor help COMMAND\` prints the same text, with the ${link('Common flags', 'common flags')}. See also [exit codes](exit-codes.md), [JSON output](json-output.md) and the ${link('Environment', 'environment')}.`,
    table(
      ['Task', 'Command', 'What it does'],
      commands.map(({ name, group, target }, index) => [
        commands[index - 1]?.group === group ? '' : group,
        link(`ichor ${name}`, code(name)),
        target.brief,
      ]),
    ),
    '## Common flags',
    'A command takes those that its usage shows. Where one means something else, the command lists it again.',
    parameterTable(common),
    blocks,
    '## Environment',
    table(
      ['Variable', 'Meaning'],
      Object.entries(VARIABLES).map(([names, meaning]) => [names.split(', ').map(code).join(', '), meaning]),
    ),
    'Ichor gives the programs of gates `ICHOR_CLUSTER`, `ICHOR_NODE` and `ICHOR_WHEN`.\nThose under `power.command` get `ICHOR_CLUSTER`, `ICHOR_NODE`, `ICHOR_POWER`, `ICHOR_BOOT` and `ICHOR_BOOT_URL`.',
  );
}

const MIN_SHARERS = 10;

function isSame(one: Parameter, other: Parameter): boolean {
  return one.name === other.name && one.meaning === other.meaning;
}

/** The flags that many commands describe alike. */
function commonFlags(helps: readonly Help[]): readonly Parameter[] {
  const all = helps.flatMap(({ parameters }) => parameters).filter(({ name }) => name.startsWith('-'));

  return all.filter((flag) => {
    const alike = all.filter((other) => isSame(flag, other));
    return alike[0] === flag && alike.length >= MIN_SHARERS;
  });
}

/** Only commands stand in code blocks, so that the text wraps on a phone. */
function blocksOf({ usage, paragraphs, parameters, examples }: Help, common: readonly Parameter[]): readonly string[] {
  const own = parameters.filter((flag) => !common.some((other) => isSame(flag, other)));

  return [
    fenced('text', usage),
    ...paragraphs.map((lines) => (lines.some(isAligned) ? fenced('text', lines) : prose(lines.join(' ')))),
    ...(own.length === 0 ? [] : [parameterTable(own)]),
    fenced('sh', examples),
  ];
}

function isAligned(line: string): boolean {
  return line.includes('  ');
}

function parameterTable(parameters: readonly Parameter[]): string {
  return table(
    ['Flag or argument', 'Meaning'],
    parameters.map(({ name, meaning }) => [code(name), meaning]),
  );
}
