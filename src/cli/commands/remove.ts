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
        brief: 'Do not wipe the node; a worker then rejoins if it boots again',
        default: false,
      },
      deleteVm: { kind: 'boolean', brief: 'Also delete its Proxmox VM, with all disks of that VM', default: false },
      edit: { kind: 'boolean', brief: 'Also remove the node from the cluster file', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    BRIEFS.remove,
    'The node is drained, leaves etcd, is wiped and powers off. Then its Node is deleted. The wipe needs `--confirm erase:NODE`, and an unreachable node needs `--confirm forget:NODE`. The node does not have to be in the file.',
    'Exit code 0: done, or the node was already removed. 1: invalid input. 2: --dry-run found work. 3: failed on the node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
