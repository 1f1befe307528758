/** `ichor runbook`: prints a machine's details and recovery steps as Markdown. */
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
    'The runbook lists the machine’s details, location, console, firmware settings and spare USB drives, and the steps to reach maintenance mode if the machine becomes unreachable.',
    'Ichor uses only the cluster file, so put any other information under `notes`. The runbook contains no secrets.',
  ),
});
