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
    'The log contains the messages of the kernel and Talos since the last boot. Control characters are escaped.',
    'Exit code 0: success, or --follow was interrupted. 1: no such node. 3: the node refused the request. 5: unreachable.',
  ),
});
