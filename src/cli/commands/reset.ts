/** `ichor reset`: wipes a node, or the named disks and volumes. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';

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
        brief: 'Drain the node first; a control plane leaves etcd',
        default: true,
      },
      off: { kind: 'boolean', brief: 'Power the node off afterwards instead of rebooting', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'The node, then what to wipe: volumes (u-data), disks (/dev/sdb) or system-disk',
        parse: String,
        placeholder: 'NODE [WHAT]',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    BRIEFS.reset,
    'With only NODE, it wipes the config and EPHEMERAL, and the node waits in maintenance mode. Otherwise it wipes only the volumes and disks that you name.',
    '`system-disk` also wipes every disk with a system volume. The machine then needs the network or a USB drive to boot.',
    'Each loss needs a consent, such as `--confirm erase:w-1/sdb`. Ichor refuses to reset a control plane that etcd cannot spare.',
    'Exit code 0: done. 1: invalid input, or there is no such disk. 2: --dry-run found work. 3: failed on the node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
