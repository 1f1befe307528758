/** `ichor rebuild` and `ichor destroy`: both wipe the machines, and `rebuild` then recreates the cluster. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';

interface WipeFlags extends OperationFlags {
  readonly node?: string;
  readonly wipeDisk: boolean;
}

export interface RebuildFlags extends WipeFlags {
  readonly keep?: readonly string[];
  readonly again: boolean;
  readonly submit: boolean;
}

interface DestroyFlags extends WipeFlags {
  readonly off: boolean;
}

const wipeFlags = {
  ...operationFlags,
  node: {
    kind: 'parsed',
    parse: String,
    brief: 'Wipe only this machine, while the cluster keeps running',
    placeholder: 'NODE',
    optional: true,
  },
  wipeDisk: {
    kind: 'boolean',
    brief: 'Wipe the whole system disk of each bare-metal machine, which must then boot from USB or the network',
    default: false,
  },
} as const;

const aliases = { f: 'file', y: 'yes', o: 'output', n: 'node' } as const;

export const rebuildCommand = buildCommand<RebuildFlags, [], IchorContext>({
  loader: async () => (await import('./rebuild.run.ts')).runRebuild,
  parameters: {
    flags: {
      ...wipeFlags,
      keep: {
        kind: 'parsed',
        parse: String,
        brief: 'Workers to reboot into the new cluster without wiping them',
        placeholder: 'NODES',
        optional: true,
        variadic: ',',
      },
      again: {
        kind: 'boolean',
        brief: 'Start over, and also wipe the nodes that an unfinished rebuild has recreated',
        default: false,
      },
      submit: {
        kind: 'boolean',
        brief: 'Submit the schematics to the Image Factory, and wait for the images',
        default: true,
      },
    },
    aliases,
  },
  docs: docsOf(
    BRIEFS.rebuild,
    'A bare-metal machine loses its config and EPHEMERAL, but keeps its other volumes. A VM gets a new system disk and keeps its other disks.',
    'Before the first wipe, Ichor backs up etcd and the Secrets under `keep`. It also checks images, permissions, and that each node can return to maintenance mode. After the wipe, it continues like `ichor apply`.',
    'Confirm the whole cluster with `--confirm destroy:CLUSTER`, and each machine with `erase:NODE`. You can resume an interrupted rebuild from any computer by running it again. Rebuilt nodes are not wiped twice.',
  ),
});

export const destroyCommand = buildCommand<DestroyFlags, [], IchorContext>({
  loader: runs(({ destroy, destroyAll }, { node, off, wipeDisk }: DestroyFlags) =>
    node === undefined ? destroyAll({ off, wipeDisk }) : destroy({ node, off, wipeDisk }),
  ),
  parameters: {
    flags: {
      ...wipeFlags,
      off: {
        kind: 'boolean',
        brief: 'Power bare-metal machines off instead of leaving them in maintenance mode',
        default: false,
      },
    },
    aliases,
  },
  docs: docsOf(
    BRIEFS.destroy,
    'A bare-metal machine loses its config and EPHEMERAL, and returns to maintenance mode. VMs are deleted with their data disks. The cluster file and the secrets are kept.',
    'Before the first wipe, Ichor lists the data that will be lost and the data that will remain, and backs up etcd and the Secrets under `keep`.',
    'Confirm the whole cluster with `--confirm destroy:CLUSTER`, each machine with `erase:NODE`, and each data disk with `erase:NODE/DISK`. If the command is interrupted, run it again.',
  ),
});
