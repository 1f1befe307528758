/** `ichor services`: lists a node's services, or shows the history of one. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { nodeParameter } from '../node-argument.ts';

export interface ServicesFlags extends FileFlags, OutputFlags, WorldFlags {}

export const servicesCommand = buildCommand<ServicesFlags, [string, string?], IchorContext>({
  loader: async () => (await import('./services.run.ts')).runServices,
  parameters: {
    flags: { ...fileFlag, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        nodeParameter,
        {
          brief: 'Show only this service, with its event history',
          parse: String,
          placeholder: 'SERVICE',
          optional: true,
        },
      ],
    },
  },
  docs: docsOf(
    BRIEFS.services,
    'The HEALTH column shows - for a service without a health check. Times are in UTC.',
    'Exit code 0: success. 1: no such node or service. 3: the node refused the request. 5: unreachable.',
  ),
});
