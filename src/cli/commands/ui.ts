/** `ichor ui`: a read-only web view of clusters. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { accessFlags, fileFlag, worldFlag, type AccessFlags, type FileFlags, type WorldFlags } from '../flags.ts';
import { viewFlags, type ViewFlags } from '../view-flags.ts';
import { parseInterval } from './status.ts';

export interface UiFlags extends ViewFlags, FileFlags, AccessFlags, Pick<WorldFlags, 'world'> {
  readonly listen: string;
  readonly interval: number;
}

export const uiCommand = buildCommand<UiFlags, string[], IchorContext>({
  loader: async () => (await import('./ui.run.ts')).runUi,
  parameters: {
    flags: {
      ...fileFlag,
      ...accessFlags,
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'The address and port of the web view',
        default: '127.0.0.1:9751',
        placeholder: 'IP:PORT',
      },
      interval: {
        kind: 'parsed',
        parse: parseInterval,
        brief: 'The time between polls of a cluster',
        default: '10',
        placeholder: 'SECONDS',
      },
      ...viewFlags,
      world: worldFlag.world,
    },
    aliases: { f: 'file' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'Cluster files, or directories that contain them (default: cluster.yaml)',
        parse: String,
        placeholder: 'cluster.yaml',
      },
    },
  },
  docs: docsOf(
    BRIEFS.ui,
    'Ichor prints a link with an access token, and serves the web view until you stop it. The view is read-only, and updates when a file changes or another command runs.',
    'On a non-loopback address, you must set up TLS or pass --insecure-http.',
  ),
});
