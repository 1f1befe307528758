/** Makes the commands of a remedy work without a cluster file, wherever `talosctl` or a flag can do that. */
import { shellWord } from '../../base/shell-word.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { RUNBOOK_LEAD } from '../file-terms.ts';
import type { Remedy, RemedyCommand } from '../remedy.ts';

/** The commands of Ichor that take a talosconfig. */
const READERS = ['doctor', 'status'];

/** Leaves the remedy as it is if there is a cluster file. */
export function withAccess(remedy: Remedy, node: string | undefined, evidence: Evidence): Remedy {
  const { accessFlags: flags } = evidence;
  if (flags === undefined) return remedy;

  const addressOf = (word: string): string => {
    const found = evidence.nodes.find(({ name }) => name === (word === 'NODE' ? node : word));
    return found?.reached.kind === 'secure' ? found.reached.address : (found?.wanted.address ?? word);
  };
  const talosctl = (name: string, ...words: readonly string[]) => [
    'talosctl',
    ...(evidence.isTalosReader && !isOpenToReader(words) ? adminFlags(flags) : withoutFlag('--kubeconfig', flags)),
    '-n',
    addressOf(name),
    ...words,
  ];
  const translated = ({ argv }: RemedyCommand): readonly string[] => {
    const [program, verb = '', name = 'NODE', ...rest] = argv;
    if (program !== 'ichor') return argv;
    if (READERS.includes(verb)) return name === 'MESSAGE' ? argv : [...argv, ...flagsFor(argv, flags)];
    if (verb === 'talosctl') return talosctl(name, ...rest.filter((word) => word !== '--'));
    if (verb === 'services') return talosctl(name, 'service');

    // Only Ichor finds a pod's log by the name of its component.
    return verb === 'logs' && rest.length === 1 && SERVICE.test(rest[0] ?? '') ? talosctl(name, 'logs', ...rest) : argv;
  };
  const parts = [remedy].flat();

  return parts.flatMap((part, index): readonly (string | RemedyCommand)[] => {
    // A runbook is made of the file's entry for the machine.
    if (isRunbook(part)) return [];
    if (typeof part !== 'string') return [{ ...part, argv: translated(part) }];
    return [withAccessFlags(isRunbook(parts[index + 1]) ? part.replace(RUNBOOK_LEAD, '') : part, flags)];
  });
}

/** Stands for a file that a user with limited credentials has to supply. */
const ADMIN_TALOSCONFIG = 'ADMIN_TALOSCONFIG';

function withoutFlag(flag: string, flags: readonly string[]): readonly string[] {
  return flags.filter((word, index) => word !== flag && flags[index - 1] !== flag);
}

/** The flags for a command that needs full rights. A kubeconfig shows that the given credentials are limited. */
function adminFlags(flags: readonly string[]): readonly string[] {
  if (!flags.includes('--kubeconfig')) return flags;

  const endpoints = flags.indexOf('--endpoints');
  return ['--talosconfig', ADMIN_TALOSCONFIG, ...(endpoints < 0 ? [] : flags.slice(endpoints, endpoints + 2))];
}

function flagsFor(command: readonly string[], flags: readonly string[]): readonly string[] {
  return command.includes('--probe') ? adminFlags(flags) : flags;
}

const READER_COMMAND =
  /^(logs|dmesg|events|containers|memory|mounts|processes|usage|time|version|etcd (status|members|alarm list)|get (?!machineconfig|mc\b|\w*(spec|config)))|^services?( \S+)?$/;

function isOpenToReader(talosctlWords: readonly string[]): boolean {
  return READER_COMMAND.test(talosctlWords.join(' '));
}

const SERVICE = /^(SERVICE|kubelet|etcd|cri|machined|controller-runtime|ext-.*)$/;

function isRunbook(part: string | RemedyCommand | undefined): boolean {
  return typeof part === 'object' && part.argv[1] === 'runbook';
}

/** Adds the flags to each `ichor doctor` and `ichor status` that a text quotes. */
export function withAccessFlags(text: string, flags: readonly string[] | undefined): string {
  if (flags === undefined) return text;
  return text.replaceAll(
    /`(ichor (?:doctor|status)(?: --[a-z]+)*)`/g,
    (_, command: string) => `\`${command} ${flagsFor(command.split(' '), flags).map(shellWord).join(' ')}\``,
  );
}

/** How to get a cluster file. Undefined unless one of the texts quotes a command that needs it. */
export function importHint(
  texts: readonly string[],
  accessFlags: readonly string[] | undefined,
  nodes: readonly Pick<NodeEvidence, 'reached'>[],
): string | undefined {
  if (accessFlags === undefined || !texts.some((text) => /`ichor (?!doctor|status)/.test(text))) return undefined;
  const skips = nodes.some(({ reached }) => reached.kind !== 'secure') ? ['--skip-unreachable'] : [];
  const command = ['ichor', 'import', 'cluster', ...adminFlags(accessFlags), '--own-key', ...skips]
    .map(shellWord)
    .join(' ');
  return `Most Ichor commands need a cluster file. To create one without changing the nodes, run \`${command}\`.`;
}
