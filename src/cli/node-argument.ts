/** How a command line names a node: by its name or its address, as an argument or as talosctl's `-n`. */
import type { Command } from '@stricli/core';
import type { At } from '../app/nodes/access.ts';
import type { IchorContext } from './context.ts';

/** The node that a command is about, as its first argument. */
export const nodeParameter = {
  brief: 'The node’s name or address in the cluster file',
  parse: String,
  placeholder: 'NODE',
} as const;

const ALSO_IN_TALOSCTL = ['logs', 'dmesg', 'events', 'services', 'reboot', 'shutdown', 'reset', 'rollback'];

/** Turns `logs -n NODE kubelet` into `logs NODE kubelet`. */
export function withNodeFirst(words: readonly string[]): readonly string[] {
  const [command = '', ...rest] = words;
  const at = rest.findIndex((word) => /^(-n|--nodes?)(=|$)/.test(word));
  if (at < 0 || !ALSO_IN_TALOSCTL.includes(command)) return words;

  const attached = rest[at]?.split('=')[1];
  const node = attached ?? rest[at + 1];
  if (node === undefined || node.startsWith('-')) return words;

  return [command, node, ...rest.toSpliced(at, attached === undefined ? 2 : 1)];
}

interface NodeNamingFlags {
  readonly file?: string;
  readonly at?: readonly At[];
  readonly node?: unknown;
  readonly keep?: unknown;
}

/** Wraps a command so that node addresses are replaced with names. The cluster file is read only if an argument looks like an address. */
export function withNodeAddressLookup(command: Command<IchorContext>, name: string): Command<IchorContext> {
  const { positional } = command.parameters;
  const first = positional?.kind === 'tuple' ? positional.parameters[0] : positional?.parameter;

  // Skip commands that take cluster files as arguments, since they select nodes per cluster. Also skip `add`, which names a new node.
  if (first?.placeholder === 'cluster.yaml' || name === 'add' || !command.usesFlag('file', 'original')) return command;

  const isNodeFirst = first?.placeholder?.startsWith('NODE') === true || name === 'explain';
  return {
    ...command,
    async loader() {
      const loaded = await command.loader();
      const run = 'default' in loaded ? loaded.default : loaded;

      return async function runWithNames(flags: NodeNamingFlags, ...args) {
        const typed = [isNodeFirst && args[0], flags.node, flags.keep].flat();
        if (!typed.some((word) => typeof word === 'string' && /[.:]/.test(word)))
          return run.call(this, { ...flags }, ...args);
        const nameOf = await readNames(this, flags);
        const named = { ...flags, node: nameOf(flags.node), keep: nameOf(flags.keep) };
        return run.call(this, named, ...args.map((word, index) => (isNodeFirst && index === 0 ? nameOf(word) : word)));
      };
    },
  };
}

/** Returns a function that maps addresses to node names. Unknown values and unreadable files are left for the command to report. */
async function readNames(context: IchorContext, { file, at }: NodeNamingFlags): Promise<(typed: unknown) => unknown> {
  const { findNode, loadFile } = await import('../app/project/cluster-file.ts');
  const cluster = (await loadFile(context, file).catch(() => undefined))?.cluster;
  const nameOf = (typed: unknown): unknown => {
    if (Array.isArray(typed)) return typed.map(nameOf);
    if (typeof typed !== 'string' || cluster === undefined) return typed;
    return findNode(cluster, at?.find(({ host }) => host === typed)?.node ?? typed)?.name ?? typed;
  };

  return nameOf;
}
