/** `ichor export renovate` and `ichor export workflow`: pull requests for new versions, and their check. */
import { buildCommand } from '@stricli/core';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import { fileFlag, type FileFlags } from '../flags.ts';

const parameters = { flags: fileFlag, aliases: { f: 'file' }, positional: fileArgument } as const;

export const renovate = buildCommand<FileFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-renovate.run.ts')).runExportRenovate),
  parameters,
  docs: docsOf(
    'Print a Renovate config for the versions in cluster files',
    'The config works for any cluster, and finds each version by its `# renovate:` comment. Ichor lists any comments missing from your file on standard error.',
  ),
});

export const workflow = buildCommand<FileFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./export-renovate.run.ts')).runExportWorkflow),
  parameters,
  docs: docsOf(
    'Print a GitHub Actions workflow that checks pull requests',
    'The workflow checks the cluster file and shows its plan, without secrets or access to the nodes. It also covers other clusters that take their versions from the same file.',
  ),
});
