/** `ichor dmesg`: the kernel log of a node. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';
import { followFlags, type LogsFlags } from './logs.ts';

export const dmesgCommand = buildCommand<LogsFlags, [string], IchorContext>({
  loader: async () => (await import('./dmesg.run.ts')).runDmesg,
  parameters: {
    flags: { ...fileFlag, ...followFlags, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    BRIEFS.dmesg,
    'It prints what the kernel and Talos have logged since the boot. Control characters are escaped.',
    'Exit code 0: printed, or interrupted with --follow. 1: there is no such node. 3: the node refused. 5: unreachable.',
  ),
});
