/** `ichor check`: validates the cluster file, and reports all its problems at once. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { detailsFlag, filesArgument, withFileArguments } from '../file-argument.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface CheckFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly details?: boolean;
  readonly live: boolean;
  readonly strict: boolean;
}

export const checkCommand = buildCommand<CheckFlags, string[], IchorContext>({
  loader: withFileArguments('check', async () => (await import('./check.run.ts')).runCheck),
  parameters: {
    flags: {
      ...fileFlag,
      ...outputFlag,
      live: {
        kind: 'boolean',
        brief: 'Also check that each machine is reachable and matches the file',
        default: false,
      },
      ...worldFlag,
      strict: { kind: 'boolean', brief: 'Fail on warnings as well', default: false },
      ...detailsFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: filesArgument,
  },
  docs: docsOf(
    BRIEFS.check,
    'Ichor reports every problem in the cluster file and its base files, with line and column. It does not contact any machine.',
    'With --live, Ichor also checks your talosconfig and each machine’s port 50000, identity, disks and network links. Nothing is changed.',
    'Each error or warning ends with a rule name. `ichor explain RULE` explains it, and shows how to accept a warning.',
    'Exit code 0: no errors. 1: errors, or warnings with --strict. 5: a machine is unreachable (with --live).',
  ),
});
