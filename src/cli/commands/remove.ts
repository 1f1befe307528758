/** `ichor remove`: a node leaves the cluster for good. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { nodeParameter } from '../node-argument.ts';
import { operationFlags, type OperationFlags } from './operation.ts';

export interface RemoveFlags extends OperationFlags {
  readonly keepDisk: boolean;
  readonly deleteVm: boolean;
  readonly edit: boolean;
}

export const removeCommand = buildCommand<RemoveFlags, [string], IchorContext>({
  loader: async () => (await import('./remove.run.ts')).runRemove,
  parameters: {
    flags: {
      ...operationFlags,
      keepDisk: {
        kind: 'boolean',
        brief: 'Wipe nothing: booted again, a worker would join again',
        default: false,
      },
      deleteVm: { kind: 'boolean', brief: 'Also delete its Proxmox VM, with all disks of that VM', default: false },
      edit: { kind: 'boolean', brief: 'Also take it out of the cluster file', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    BRIEFS.remove,
    'It is drained, leaves etcd, loses its config and EPHEMERAL, and is switched off; then its Node is deleted. The wipe needs `--confirm erase:NODE`. One',
    'that does not answer any more is taken off the lists with `--confirm forget:NODE`. It may also be a node that the file no longer names.',
    'Exit code 0: done, or nothing is left of it. 1: the file is wrong. 2: with --dry-run, something to do. 3: failed on the node. 4: refused. 5: not reachable or past',
    'its deadline. 130: stopped by you; the next run continues.',
  ),
});
