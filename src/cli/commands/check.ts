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
    'It reports every problem in the file and its base files, with line and column. It contacts no machine.',
    'With --live it also checks port 50000, the identity, the disks and the links of each machine, and your talosconfig. It changes nothing.',
    '`ichor explain RULE` explains a finding, and shows how to accept a warning in the file.',
    'Exit code 0: no errors. 1: errors (with --strict: or warnings). 5: with --live, a machine cannot be reached.',
  ),
});
