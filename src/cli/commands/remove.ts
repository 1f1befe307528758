/** `ichor remove`: a node leaves the cluster for good. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { nodeParameter } from '../node-argument.ts';
import { operationFlags, type OperationFlags } from './operation.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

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
        brief: 'Do not wipe the node. A worker will rejoin the cluster if it boots again',
        default: false,
      },
      deleteVm: { kind: 'boolean', brief: 'Also delete the node’s Proxmox VM and all its disks', default: false },
      edit: { kind: 'boolean', brief: 'Also remove the node from the cluster file', default: false },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
    positional: { kind: 'tuple', parameters: [nodeParameter] },
  },
  docs: docsOf(
    BRIEFS.remove,
    'Ichor drains the node, removes it from etcd, wipes it, powers it off and deletes its Node object. Confirm the wipe with `--confirm erase:NODE`, or use `--confirm forget:NODE` if the node is unreachable. The node does not have to be in the cluster file.',
    RUN_EXIT_CODES,
  ),
});
