/** `ichor explain`: explains a term, or traces the origin of a value in a node's config. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface ExplainFlags extends FileFlags, OutputFlags, WorldFlags {
  readonly live: boolean;
  readonly talos?: string;
  readonly factory?: string;
}

export const explainCommand = buildCommand<ExplainFlags, [string, string?], IchorContext>({
  loader: async () => (await import('./explain.run.ts')).runExplain,
  parameters: {
    flags: {
      ...fileFlag,
      talos: {
        kind: 'parsed',
        parse: String,
        brief: 'The Talos version that the explanation applies to (default: from the cluster file)',
        optional: true,
        placeholder: 'vX.Y.Z',
      },
      factory: {
        kind: 'parsed',
        parse: String,
        brief: 'The Image Factory in which to look up an unknown schematic id',
        optional: true,
        placeholder: 'URL',
      },
      live: {
        kind: 'boolean',
        brief: 'Run the checks of the given feature or hardware profile against the cluster',
        default: false,
      },
      ...worldFlag,
      ...outputFlag,
    },
    positional: {
      kind: 'tuple',
      parameters: [
        { brief: 'A term, or a node', parse: String, placeholder: 'TERM' },
        { brief: 'A path in the node’s config', parse: String, optional: true, placeholder: 'PATH' },
      ],
    },
    aliases: { f: 'file', o: 'output' },
  },
  docs: docsOf(
    BRIEFS.explain,
    'TERM can be a cluster file key, the rule name of an error or warning, a --confirm action, a feature, a hardware profile, an extension, a kernel argument, a Talos document or field, or a schematic id.',
    'To list the available terms, pass keys, rules, consents, features, hardware, extensions, arguments or documents.',
    'With a node and a PATH such as `UserVolumeConfig/data.provisioning.maxSize`, Ichor shows the value, the file and line that set it, and the values it overrode.',
  ),
});
