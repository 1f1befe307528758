/** The cluster file as an argument: `ichor plan homelab.yaml` is `ichor plan --file homelab.yaml`, for every command that reads one. */
import { resolve } from 'node:path';
import type { Command } from '@stricli/core';
import { IchorError } from '../base/errors.ts';
import { shellWord } from '../base/shell-word.ts';
import { isFolder } from '../base/text-file.ts';
import type { IchorContext } from './context.ts';
import type { FileFlags, NodeFlags } from './flags.ts';
import { existsSync } from 'node:fs';

const PATH = /\/|\.(?:ya?ml|json)$/;
/** An IPv4 address, with or without a prefix length. */
const ADDRESS = /^(?:\d{1,3}\.){3}\d{1,3}(?<prefix>\/\d+)?$/;

export const fileArgument = {
  kind: 'tuple',
  parameters: [
    {
      brief: 'The cluster file, as an alternative to --file',
      parse: String,
      placeholder: 'cluster.yaml',
      optional: true,
    },
  ],
} as const;

export type Run<Flags> = (this: IchorContext, flags: Flags) => void | Promise<void>;
type RunWithFile<Flags> = (this: IchorContext, flags: Flags, file?: string) => void | Promise<void>;

/** Wraps a command's loader so that it accepts the cluster file as an argument. */
export function withFileArgument<Flags extends FileFlags>(
  load: () => Promise<Run<Flags>>,
): () => Promise<RunWithFile<Flags>> {
  return async () => {
    const run = await load();
    return async function (flags, argument) {
      if (argument === undefined) return run.call(this, flags);
      const { namedFile } = await import('./cluster-file.ts');
      return run.call(this, { ...flags, file: namedFile(flags, argument) });
    };
  };
}

export const nodeOrFileArgument = {
  kind: 'tuple',
  parameters: [
    { ...fileArgument.parameters[0], brief: 'A cluster file or a node, as an alternative to --file or --node' },
  ],
} as const;

/** Like `withFileArgument`, but a word that neither is a file nor looks like one names a node. */
export function withNodeOrFileArgument<Flags extends FileFlags & NodeFlags>(
  load: () => Promise<Run<Flags>>,
): () => Promise<RunWithFile<Flags>> {
  return async () => {
    const run = await withFileArgument(load)();
    return function (flags, argument) {
      if (argument === undefined || PATH.test(argument)) return run.call(this, flags, argument);
      const path = resolve(this.cwd, argument);
      if (existsSync(path) && !isFolder(path)) return run.call(this, flags, argument);
      return run.call(this, { ...flags, node: [...(flags.node ?? []), argument] });
    };
  };
}

export const filesArgument = {
  kind: 'array',
  parameter: {
    brief: 'One or more cluster files, or a directory that contains them',
    parse: String,
    placeholder: 'cluster.yaml',
  },
} as const;

export const detailsFlag = {
  details: {
    kind: 'boolean',
    brief: 'With several clusters: print the full output for each instead of a summary line',
    optional: true,
    withNegated: false,
  },
} as const;

export type FleetVerb = 'check' | 'plan' | 'status' | 'apply';

export interface FleetFlags extends FileFlags {
  readonly output: string;
  readonly details?: boolean;
  readonly dryRun?: boolean;
  readonly order?: readonly string[];
  readonly confirm?: readonly string[];
}

/** Like `withFileArgument`, but also accepts several files or a folder, and runs the command for each cluster. */
export function withFileArguments<Flags extends FleetFlags>(
  verb: FleetVerb,
  load: () => Promise<Run<Flags>>,
): () => Promise<(this: IchorContext, flags: Flags, ...paths: string[]) => Promise<void>> {
  return async () =>
    async function (flags, ...paths) {
      const hasFolder = paths.some((path) => isFolder(resolve(this.cwd, path)));
      if (paths.length <= 1 && !hasFolder) return (await withFileArgument(load)()).call(this, flags, paths[0]);
      const { runFleet } = await import('./fleet.ts');
      return runFleet(verb, { context: this, flags, run: await load() }, paths, hasFolder);
    };
}

/** Wraps a command whose argument is the cluster file, so that a node or an address in that place gets an error with the right flag. */
export function withFileCheck(command: Command<IchorContext>, name: string): Command<IchorContext> {
  const positional: unknown = command.parameters.positional;
  if (positional !== fileArgument && positional !== filesArgument) return command;

  return {
    ...command,
    async loader() {
      const loaded = await command.loader();
      const run = 'default' in loaded ? loaded.default : loaded;

      return function runWithFiles(flags, ...args) {
        const word = args.filter((argument) => typeof argument === 'string').find((one) => isNoFile(this.cwd, one));
        if (word === undefined) return run.call(this, flags, ...args);

        throw new IchorError('not-found', `\`ichor ${name}\` expects a cluster file, and there is no file ${word}`, {
          hint: argumentHint(command, name, word),
        });
      };
    },
  };
}

function isNoFile(cwd: string, word: string): boolean {
  return (ADDRESS.test(word) || !PATH.test(word)) && !existsSync(resolve(cwd, word));
}

function argumentHint(command: Command<IchorContext>, name: string, word: string): string {
  const address = ADDRESS.exec(word);
  if (address !== null && command.usesFlag('subnet', 'original')) {
    const subnet = address.groups?.['prefix'] === undefined ? word.replace(/\d+$/, '0/24') : word;
    return `To scan that network, run \`ichor ${name} --subnet ${subnet}\`.`;
  }

  return command.usesFlag('node', 'original')
    ? `To select a node, run \`ichor ${name} --node ${shellWord(word)}\`.`
    : 'This command does not take a node. Leave the argument out, or give the path of a cluster file.';
}
