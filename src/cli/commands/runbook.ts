/** `ichor runbook`: a page to keep beside a machine. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, type FileFlags } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';

export const runbookCommand = buildCommand<FileFlags, [string], IchorContext>({
  loader: async () => (await import('./runbook.run.ts')).runRunbook,
  parameters: { flags: fileFlag, aliases: { f: 'file' }, positional: { kind: 'tuple', parameters: [nodeParameter] } },
  docs: docsOf(
    BRIEFS.runbook,
    'The page says what and where the machine is, and has its console, firmware settings and spare media, and the steps from "no answer" to maintenance mode. It is made from',
    'the cluster file alone: write what Ichor cannot know under `notes`. It holds no secret.',
  ),
});
