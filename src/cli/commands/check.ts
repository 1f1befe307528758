/** `ichor check`: every problem of the cluster file at once. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface CheckFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly live: boolean;
  readonly strict: boolean;
}

export const checkCommand = buildCommand<CheckFlags, [string?], IchorContext>({
  loader: async () => (await import('./check.run.ts')).runCheck,
  parameters: {
    flags: {
      ...fileFlag,
      ...outputFlag,
      live: {
        kind: 'boolean',
        brief: 'Check the machines too: whether each can be reached from here, and if not, why',
        default: false,
      },
      ...worldFlag,
      strict: { kind: 'boolean', brief: 'Fail on warnings as well', default: false },
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The cluster file', parse: String, optional: true, placeholder: 'cluster.yaml' }],
    },
  },
  docs: docsOf(
    BRIEFS.check,
    'Reads the cluster file and the files that it extends, and reports every problem with file, line and column. No machine is asked.',
    'With --live it then looks at every machine, and changes nothing: TCP port 50000 of each (open, refused, filtered, no route), whether it is the machine that',
    'is meant and has the disk and the links that its config needs, and whether the talosconfig here leads to this cluster.',
    '`ichor explain RULE` explains a finding, and shows how to accept a warning in the file.',
    'Exit code 0: no errors. 1: errors (with --strict: or warnings). 5: with --live, a machine cannot be reached.',
  ),
});
