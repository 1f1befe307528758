/** `ichor render`: the machine configs of the nodes, as they would be sent. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import { fileArgument, withFileArgument } from '../file-argument.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, nodeFlag, outputFlag, type FileFlags, type NodeFlags, type OutputFlags } from '../flags.ts';

export interface RenderFlags extends FileFlags, NodeFlags, OutputFlags {
  readonly to?: string;
  readonly byRole: boolean;
  readonly showSecrets: boolean;
  readonly annotate: boolean;
  readonly heldBack: boolean;
}

export const renderCommand = buildCommand<RenderFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./render.run.ts')).runRender),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'Write one file per node to this directory (mode 0600, with secrets)',
        optional: true,
        placeholder: 'DIR',
      },
      byRole: {
        kind: 'boolean',
        brief: 'With --to: write control planes to controlplane/ and workers to worker/',
        default: false,
      },
      showSecrets: { kind: 'boolean', brief: 'Print secrets instead of <redacted>', default: false },
      annotate: { kind: 'boolean', brief: 'Annotate each line with the source of its value', default: false },
      heldBack: {
        kind: 'boolean',
        brief: 'Include feature settings that are normally withheld until the node is ready for them',
        default: false,
      },
      ...outputFlag,
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    BRIEFS.render,
    'Ichor does not contact any machine. Secrets are redacted on the screen, but written in full with --to.',
  ),
});
