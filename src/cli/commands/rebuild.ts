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
    brief: 'Only this machine; the cluster keeps running',
    placeholder: 'NODE',
    optional: true,
  },
  wipeDisk: {
    kind: 'boolean',
    brief: 'Wipe the whole system disk of each bare-metal machine; it then boots from USB or the network',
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
        brief: 'Workers that are not wiped; they reboot into the new cluster',
        placeholder: 'NODES',
        optional: true,
        variadic: ',',
      },
      again: { kind: 'boolean', brief: 'Also wipe what an unfinished rebuild created', default: false },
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
    'A bare-metal machine loses its config and EPHEMERAL, and keeps its other volumes. A VM gets a new system disk, and keeps its other disks. Before the first wipe Ichor saves an etcd',
    'backup and the Secrets under `keep`, and checks images, permissions, and that each node can return to maintenance mode. It then continues as `ichor apply`.',
    'The whole cluster needs `--confirm destroy:CLUSTER`, and each machine `erase:NODE`. After an interruption run it again, on any computer: it wipes nothing that is already rebuilt.',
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
    'A bare-metal machine loses its config and EPHEMERAL, and waits in maintenance. VMs are deleted with their data disks. Before the first wipe Ichor lists what is lost and what outlives',
    'the cluster, and saves an etcd backup and the Secrets under `keep`. The cluster file and the secrets stay.',
    'The whole cluster needs `--confirm destroy:CLUSTER`, each machine `erase:NODE`, and each data disk `erase:NODE/DISK`. After an interruption run it again.',
  ),
});
