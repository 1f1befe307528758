/** `ichor status`: shows the cluster's current state. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { detailsFlag, filesArgument, withFileArguments } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import {
  fileFlag,
  nodeFlag,
  outputFlag,
  accessFlags,
  worldFlag,
  type AccessFlags,
  type FileFlags,
  type NodeFlags,
  type OutputFlags,
  type WorldFlags,
} from '../flags.ts';

export interface StatusFlags extends FileFlags, AccessFlags, NodeFlags, OutputFlags, WorldFlags {
  readonly details?: boolean;
  readonly watch: boolean;
  readonly interval: number;
  readonly verbose: boolean;
  readonly evidence: boolean;
  readonly out?: string;
}

export function parseInterval(text: string): number {
  const seconds = Number(text);
  if (!Number.isFinite(seconds) || seconds < 0.1 || seconds > 86_400)
    throw new Error(`expected seconds from 0.1 to 86400, got "${text}"`);
  return seconds;
}

export const statusCommand = buildCommand<StatusFlags, string[], IchorContext>({
  loader: withFileArguments('status', async () => (await import('./status.run.ts')).runStatus),
  parameters: {
    flags: {
      ...fileFlag,
      ...accessFlags,
      ...nodeFlag,
      watch: { kind: 'boolean', brief: 'Refresh on every change, until stopped', default: false },
      interval: {
        kind: 'parsed',
        parse: parseInterval,
        brief: 'With --watch: refresh at least this often',
        default: '5',
        placeholder: 'SECONDS',
      },
      verbose: {
        kind: 'boolean',
        brief: 'Also list all volumes, disks, add-ons and unready workloads',
        default: false,
      },
      evidence: {
        kind: 'boolean',
        brief: 'Like --verbose, but also show every health check with its evidence',
        default: false,
      },
      out: {
        kind: 'parsed',
        parse: String,
        brief: 'Also save the observed state, for `ichor plan --offline --observation FILE`',
        optional: true,
        placeholder: 'FILE',
      },
      ...worldFlag,
      ...outputFlag,
      ...detailsFlag,
    },
    aliases: { f: 'file', n: 'node', w: 'watch', o: 'output' },
    positional: filesArgument,
  },
  docs: docsOf(
    BRIEFS.status,
    'Ichor reads the current state from the machines, and changes nothing.',
    'Exit code 0: healthy. 3: a health check fails, or a problem was found. 5: no node is reachable, or the health is unknown.',
  ),
});
