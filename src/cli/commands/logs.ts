/** `ichor logs`: prints the log of a node's service or container. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';

export interface LogsFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly follow: boolean;
  readonly tail?: number;
}

/** Flags shared by `logs`, `dmesg` and `events`. */
export const followFlags = {
  follow: { kind: 'boolean', brief: 'Keep printing new lines until stopped', default: false },
  tail: {
    kind: 'parsed',
    parse: parseCount,
    brief: 'Start with the last COUNT lines (default: all)',
    optional: true,
    placeholder: 'COUNT',
  },
} as const;

function parseCount(text: string): number {
  const count = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(count)) throw new Error(`expected a whole number, got "${text}"`);
  return count;
}

export const logsCommand = buildCommand<LogsFlags, [string, string?], IchorContext>({
  loader: async () => (await import('./logs.run.ts')).runLogs,
  parameters: {
    flags: { ...fileFlag, ...followFlags, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        nodeParameter,
        {
          brief: 'A service (etcd), a container (kube-apiserver) or a pod (default: list the logs)',
          parse: String,
          placeholder: 'NAME',
          optional: true,
        },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.logs,
    'Logs come from the Talos API, so this works without Kubernetes. Control characters are escaped.',
    'Exit code 0: success, or --follow was interrupted. 1: no such node or log. 3: the node refused the request. 5: unreachable.',
  ),
});
