/** The cluster file as an argument: `ichor plan homelab.yaml` is `ichor plan --file homelab.yaml`, for every command that reads one. */
import { resolve } from 'node:path';
import { isFolder } from '../base/text-file.ts';
import type { IchorContext } from './context.ts';
import type { FileFlags, NodeFlags } from './flags.ts';
import { existsSync } from 'node:fs';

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
      if (argument === undefined || /\/|\.(?:ya?ml|json)$/.test(argument)) return run.call(this, flags, argument);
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
