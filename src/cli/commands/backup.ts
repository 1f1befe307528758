/** `ichor backup` and `ichor restore`. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { operationFlags, type OperationFlags } from './operation.ts';

export type BackupFlags = FileFlags & OutputFlags & WorldFlags;
export type CreateFlags = BackupFlags & {
  readonly to?: string;
  readonly plaintext: boolean;
  readonly volumes: boolean;
};
export type ListFlags = FileFlags & OutputFlags & Pick<WorldFlags, 'world'> & { readonly from?: string };
export type PruneFlags = ListFlags & { readonly dryRun: boolean };
export type RestoreFlags = OperationFlags & {
  readonly rehearse: boolean;
  readonly submit: boolean;
  readonly volumes?: readonly string[];
  readonly time?: string;
  readonly history?: readonly string[];
};

const place = {
  kind: 'parsed',
  parse: String,
  brief: 'A folder, or s3://BUCKET/PREFIX (default: `backup.to` of the cluster file)',
  optional: true,
  placeholder: 'PLACE',
} as const;
const listFlags = { ...fileFlag, from: place, world: worldFlag.world, ...outputFlag } as const;
const aliases = { f: 'file', o: 'output' } as const;
const positional = {
  kind: 'tuple',
  parameters: [{ parse: String, brief: 'A file, or s3://BUCKET/KEY', placeholder: 'BACKUP' }],
} as const;

const create = buildCommand<CreateFlags, [], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runCreate,
  parameters: {
    flags: {
      ...fileFlag,
      to: place,
      plaintext: { kind: 'boolean', brief: 'Do not encrypt the backup', default: false },
      volumes: { kind: 'boolean', brief: 'Back up the files of the PVCs instead of etcd, and wait', default: false },
      ...worldFlag,
      ...outputFlag,
    },
    aliases,
  },
  docs: docsOf(
    'Take a backup; `ichor backup` alone does the same',
    'One tar file, encrypted with age for the recipients of the secrets bundle: a verified etcd snapshot, the cluster file with the files that it refers to, and the bundle.',
    'The file is read back after it was written. Nothing in the cluster changes.',
    'With --volumes it runs the job of the feature volume-backup on each node instead.',
  ),
});

const list = buildCommand<ListFlags, [], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runList,
  parameters: { flags: listFlags, aliases },
  docs: docsOf(
    'List the backups of the cluster, newest first',
    "It lists Ichor's backups, those of talos-backup, and the daily and pre-upgrade copies that this computer has saved. With --from it needs no cluster file.",
    'With the feature volume-backup, it also lists the backups of each PVC.',
  ),
});

const verify = buildCommand<FileFlags & OutputFlags, [string], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runVerify,
  parameters: { flags: { ...fileFlag, ...outputFlag }, aliases, positional },
  docs: docsOf(
    'Decrypt a backup in memory, check every byte of it, and show what it holds',
    'It also accepts plain etcd snapshots and talos-backup files, and needs no cluster. The exit code is 1 if the file is damaged, or if its secrets bundle does not decrypt its Secrets.',
  ),
});

const prune = buildCommand<PruneFlags, [], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runPrune,
  parameters: {
    flags: { ...listFlags, dryRun: { kind: 'boolean', brief: 'Only show what would be deleted', default: false } },
    aliases,
  },
  docs: docsOf(
    'Delete the backups that `backup.retention` does not keep',
    'The newest good backup is verified first, and is always kept. Only this cluster’s backups from Ichor and talos-backup are pruned; they are recognised by file name.',
  ),
});

export const backupRoutes = buildRouteMap({
  routes: { create, list, verify, prune },
  defaultCommand: 'create',
  docs: docsOf(BRIEFS.backup),
});

export const restoreCommand = buildCommand<RestoreFlags, [string?], IchorContext>({
  loader: async () => (await import('./restore.run.ts')).runRestore,
  parameters: {
    flags: {
      ...operationFlags,
      volumes: {
        kind: 'parsed',
        parse: String,
        brief: 'Restore the files of these PVCs instead of etcd: NAMESPACE/NAME, a namespace, or all (the lost ones)',
        optional: true,
        variadic: ',',
        placeholder: 'PVC',
      },
      time: {
        kind: 'parsed',
        parse: String,
        brief:
          'With --volumes: take the newest backup up to this time in UTC, such as 2027-01-03 or "2027-01-03 14:00"',
        optional: true,
        placeholder: 'TIME',
      },
      history: {
        kind: 'parsed',
        parse: String,
        brief: 'With --volumes: the history to take, also that of another PVC; `ichor backup list` shows them',
        optional: true,
        variadic: ',',
        placeholder: 'ID',
      },
      rehearse: {
        kind: 'boolean',
        brief: 'Only test the backup, on this computer: start an etcd from it, count its objects, decrypt a Secret',
        default: false,
      },
      submit: {
        kind: 'boolean',
        brief: 'Submit schematics to the Image Factory before blank machines are installed',
        default: true,
      },
    },
    aliases: { ...aliases, y: 'yes' },
    positional: { kind: 'tuple', parameters: [{ ...positional.parameters[0], optional: true }] },
  },
  docs: docsOf(
    BRIEFS.restore,
    'Before anything is wiped, the backup is verified and checked against the versions and keys of the control planes, and the current etcd data is saved.',
    'Afterwards every node that stayed up is rebooted. Restoring over a running cluster needs `--confirm overwrite:etcd`.',
    'If the cluster file or its secrets bundle is missing, the files of the backup are unpacked first, even with --dry-run.',
    'With --volumes it takes no BACKUP, and leaves etcd alone. It fetches the files that the feature volume-backup has saved, stops what uses the PVCs, backs up their present files, and swaps them.',
  ),
});
