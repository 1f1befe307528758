/** `commands.md`: the help of every command, with the flags and notes that several share listed once. */
import * as shared from '../../src/cli/shared-help.ts';
import { VARIABLES } from '../../src/reference/computer.ts';
import { helpOf, type Help, type Parameter } from './command-help.ts';
import { isCommand, loadTargets } from './command-tree.ts';
import { code, fenced, link, list, page, prose, table } from './markdown.ts';

/** By heading. */
const SHARED_NOTES = {
  'Exit codes of a run': shared.RUN_EXIT_CODES,
  'Checks before downtime': shared.DOWNTIME_CHECKS,
  'Checks before a power cut': shared.POWER_CHECKS,
  'Import results': shared.IMPORT_RESULTS,
  'Images without a cluster file': shared.IMAGES_WITHOUT_FILE,
  'Replacing a context': shared.REPLACING_CONTEXTS,
  'Temporary credentials': shared.TEMPORARY_CREDENTIALS,
};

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
    `\`ichor help COMMAND\` prints the same text, including the ${link('Common flags', 'common flags')}. \`ichor help all\` lists the commands with their summaries. See also [exit codes](exit-codes.md), [JSON output](json-output.md) and the ${link('Environment', 'environment')}.`,
    table(
      ['Task', 'Commands'],
      [...Map.groupBy(targets, ({ group }) => group)].map(([group, all]) => [
        group,
        all
          .filter(({ name }) => !name.includes(' '))
          .map(({ name }) => link(`ichor ${name}`, code(name)))
          .join(', '),
      ]),
    ),
    '## Common flags',
    'A command takes the flags and arguments that its usage shows. If one means something else there, the command lists it again.',
    parameterList(common),
    '## Common notes',
    Object.entries(SHARED_NOTES).flatMap(([heading, text]) => [`### ${heading}`, prose(text)]),
    blocks,
    '## Environment',
    table(
      ['Variable', 'Meaning'],
      Object.entries(VARIABLES).map(([names, meaning]) => [names.split(', ').map(code).join(', '), meaning]),
    ),
    'Ichor gives the programs of gates `ICHOR_CLUSTER`, `ICHOR_NODE` and `ICHOR_WHEN`.\nThose under `power.command` get `ICHOR_CLUSTER`, `ICHOR_NODE`, `ICHOR_POWER`, `ICHOR_BOOT` and `ICHOR_BOOT_URL`.',
  );
}

const MIN_SHARERS = 3;

function isSame(one: Parameter, other: Parameter): boolean {
  return one.name === other.name && one.meaning === other.meaning;
}

/** `--node` for `-n, --node...`. */
function longName({ name }: Parameter): string {
  return name.replace(/^-\w, |\.\.\.$/g, '');
}

/** The most frequent meaning of each flag or argument, if several commands share it. Sorted by name. */
function commonFlags(helps: readonly Help[]): readonly Parameter[] {
  const byName = Map.groupBy(
    helps.flatMap(({ parameters }) => parameters),
    longName,
  );

  return [...byName.values()]
    .flatMap((namesakes) => {
      const sharers = (flag: Parameter): number => namesakes.filter((other) => isSame(flag, other)).length;
      const [usual] = namesakes.toSorted((a, b) => sharers(b) - sharers(a));
      return usual !== undefined && sharers(usual) >= MIN_SHARERS ? [usual] : [];
    })
    .toSorted((a, b) => longName(a).localeCompare(longName(b), 'en'));
}

/** Only commands stand in code blocks, so that the text wraps on a phone. */
function blocksOf({ usage, paragraphs, parameters, examples }: Help, common: readonly Parameter[]): readonly string[] {
  const own = parameters.filter((flag) => !common.some((other) => isSame(flag, other)));

  return [
    fenced('text', usage),
    ...paragraphs.map((lines) =>
      lines.some(isAligned) ? fenced('text', lines) : prose(withLinksToNotes(lines.join(' '))),
    ),
    ...(own.length === 0 ? [] : [parameterList(own)]),
    fenced('sh', examples),
  ];
}

function isAligned(line: string): boolean {
  return line.includes('  ');
}

/** Replaces each shared note with a link to it. */
function withLinksToNotes(paragraph: string): string {
  let text = paragraph;
  for (const [heading, note] of Object.entries(SHARED_NOTES))
    text = text.replace(note, `See ${link(heading, heading.toLowerCase())}.`);

  return text;
}

function parameterList(parameters: readonly Parameter[]): string {
  return list(parameters.map(({ name, meaning }) => `${code(name)}: ${meaning}`));
}
