/** `ichor reset`: wipes a node, or the named disks and volumes. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

export interface ResetFlags extends OperationFlags {
  readonly graceful: boolean;
  readonly off: boolean;
}

export const resetCommand = buildCommand<ResetFlags, string[], IchorContext>({
  loader: runs(({ reset }, { graceful, off }: ResetFlags, ...[node = '', ...what]: string[]) =>
    reset({ node, what, graceful, off }),
  ),
  parameters: {
    flags: {
      ...operationFlags,
      graceful: {
        kind: 'boolean',
        brief: 'Drain the node first, and remove a control plane from etcd',
        default: true,
      },
      off: { kind: 'boolean', brief: 'Power the node off afterwards instead of rebooting', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'The node, followed by the volumes (u-data) or disks (/dev/sdb) to wipe, or system-disk',
        parse: String,
        placeholder: 'NODE [WHAT]',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    BRIEFS.reset,
    'If you pass only NODE, Ichor wipes its config and EPHEMERAL, and the node returns to maintenance mode. Otherwise Ichor wipes only the volumes and disks that you specify.',
    '`system-disk` also wipes every disk that has a system volume. The machine must then boot from the network or a USB drive.',
    'You must confirm each wipe, as in `--confirm erase:w-1/sdb`. Ichor refuses to reset a control plane that etcd cannot do without.',
    RUN_EXIT_CODES,
  ),
});
