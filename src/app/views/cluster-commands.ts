/**
 * Makes the commands in a message act on the cluster that it is about. Messages are written for the default cluster file and plain kubectl, which
 * would act on another cluster with `-f`, or with another current context.
 */
import { shellWord } from '../../base/shell-word.ts';

/** The commands that have no `--file`. A test holds this against the command line. */
const WITHOUT_FILE =
  /^ichor (init|import (?!live)|secrets (generate|import|check|encrypt|decrypt|set|rotate|recipients)|diff|watch|image (id|bundle (verify|serve))|export (alerts|dashboard|deployment)|config|completion|demo|help|-)/;

/** A command that is followed by its process describes another run, which may have used another file. */
const QUOTED_COMMAND = /`((?:ichor|kubectl) [^`\n]+)`(?! \(process \d)/g;

/** `file` is undefined for the default file. Only commands in backticks, and indented lines that are one, are changed. */
export function withClusterNamed(text: string, file: string | undefined): string {
  return text
    .replaceAll(QUOTED_COMMAND, (_, command: string) => `\`${commandFor(command, file)}\``)
    .replaceAll(
      /^( {2,})(ichor talosctl \S+ -- .*)$/gm,
      (_, indent: string, command: string) => indent + commandFor(command, file),
    );
}

export function commandFor(command: string, file: string | undefined): string {
  if (command.startsWith('kubectl ')) {
    // A verb alone is only mentioned, and `--server` names its cluster.
    const isMentioned = command.split(' ').length < 3 || command.includes(' --server ');
    return isMentioned ? command : commandFor(command.replace('kubectl', 'ichor kubectl --'), file);
  }

  if (file !== undefined && command === 'ichor watch') return `${command} ${shellWord(file)}`;
  if (file === undefined || WITHOUT_FILE.test(command)) return command;

  const end = command.search(/ (--|[>|]|&&) |$/);
  const own = command.slice(0, end);
  const namesFile = / (-f|--file)[ =]/.test(own) || own.includes(` ${shellWord(file)}`);
  return namesFile ? command : `${own} -f ${shellWord(file)}${command.slice(end)}`;
}

/** Leaves out the sentences that have a command, for a cluster that no command can reach. */
export function withoutCommands(text: string): string {
  return text
    .split(/(?<=\.)\s+(?=[A-Z`])/)
    .filter((sentence) => !/(?:^|`)(?:ichor|kubectl|talosctl) /.test(sentence))
    .join(' ');
}

/** The commands that start a simulation of their own, or only print help. */
const WITHOUT_WORLD = /^ichor (sim|rehearse|completion|help|-)/;

/** Makes the commands in a message act on the simulation that it is about. `world` is undefined for real machines. */
export function withWorldNamed(text: string, world: string | undefined): string {
  if (world === undefined) return text;

  return text
    .replaceAll(QUOTED_COMMAND, (_, command: string) => `\`${inWorld(command, world)}\``)
    .replaceAll(
      /^( {2,}|Next: )(ichor [^`\n]*[^`\n.:])$/gm,
      (_, lead: string, command: string) => lead + inWorld(command, world),
    );
}

export function inWorld(line: string, world: string): string {
  const commands = line.split(' && ').map((command) => {
    const end = command.search(/ (--|[>|#]) |$/);
    const own = command.slice(0, end);
    if (!own.startsWith('ichor ') || WITHOUT_WORLD.test(own) || / --world[ =]/.test(own)) return command;

    return `${own} --world ${shellWord(world)}${command.slice(end)}`;
  });

  return commands.join(' && ');
}
