/** `ichor events`: what has happened on a node since it booted. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';
import { followFlags, type LogsFlags } from './logs.ts';

export const eventsCommand = buildCommand<LogsFlags, [string], IchorContext>({
  loader: async () => (await import('./events.run.ts')).runEvents,
  parameters: {
    flags: { ...fileFlag, ...followFlags, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    BRIEFS.events,
    'Events include boot, upgrade and reset sequences, service states and address changes since the last boot. Times are in UTC.',
    'Exit code 0: success, or --follow was interrupted. 1: no such node. 3: the node refused the request. 5: unreachable.',
  ),
});
