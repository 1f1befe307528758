/** `ichor diff`: compares the rendered machine configs of two cluster files. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { outputFlag, type OutputFlags } from '../flags.ts';

export type DiffFlags = OutputFlags;

export const diffCommand = buildCommand<DiffFlags, [string, string], IchorContext>({
  loader: async () => (await import('./diff.run.ts')).runDiff,
  parameters: {
    flags: outputFlag,
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        { brief: 'The first cluster file', parse: String, placeholder: 'A' },
        { brief: 'The second cluster file', parse: String, placeholder: 'B' },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.diff,
    'Ichor renders both files with the same temporary secrets, matches nodes by name, and compares each value.',
    'Exit code 0: no differences. 2: differences.',
  ),
});
