/** Prints top-level help and the version without loading the parser or any command, so that `ichor --help` is instant. */
import { BRIEFS, HELP_GROUPS, type CommandName } from './commands.ts';
import { fitHelp } from './terminal/help.ts';
import { VERSION } from './version.ts';

const USAGE = 'Usage: ichor COMMAND [FLAGS]    Run Talos Linux clusters from one file.';

/** Returns undefined unless the arguments request help or the version. `ichor help all` arrives as `all --help`. */
export function readFrontPage(words: readonly string[], hasColour: () => boolean): string | undefined {
  const [word = '--help'] = words;
  if (words.join(' ') === 'all --help') return renderAllHelp(hasColour());
  if (words.length > 1) return undefined;
  if (word === '--help' || word === '-h') return renderHelp(hasColour());
  if (word === '--version' || word === '-v' || word === 'version') return `${VERSION}\n`;
  return undefined;
}

/** The common commands by task, on one screen of 80 by 24. */
export function renderHelp(hasColour: boolean): string {
  const groups = Object.entries(HELP_GROUPS);
  const titleWidth = widthOf(groups.map(([title]) => title));
  const width = widthOf(groups.flatMap(([, { common }]) => common));
  const rows = groups.flatMap(([title, { common }]) =>
    common.map((name, index) => `${(index === 0 ? title : '').padEnd(titleWidth)}  ${row(name, width, hasColour)}`),
  );

  return `${USAGE}

${rows.join('\n')}

All commands: ichor help all    Flags and examples: ichor help COMMAND
`;
}

function renderAllHelp(hasColour: boolean): string {
  const width = widthOf(Object.keys(BRIEFS));
  const groups = Object.entries(HELP_GROUPS).map(([title, { common, rare }]) =>
    [
      hasColour ? `\u001B[4m${title}\u001B[24m` : title,
      fitHelp([...common, ...rare].map((name) => `  ${row(name, width, false)}`).join('\n')),
    ].join('\n'),
  );

  return `${USAGE}

${groups.join('\n\n')}

A first cluster:
  ichor image download      Save the ISO, and boot your machines from it
  ichor init --discover     Find them, and write cluster.yaml and the secrets
  ichor apply               Review the plan, and create the cluster

Flags and examples: ichor help COMMAND    Version: ichor --version
`;
}

function row(name: CommandName, width: number, hasColour: boolean): string {
  const padded = name.padEnd(width);
  return `${hasColour ? `\u001B[1m${padded}\u001B[22m` : padded}  ${BRIEFS[name]}`;
}

function widthOf(names: readonly string[]): number {
  return Math.max(...names.map((name) => name.length));
}
