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
  brief: 'A directory or s3://BUCKET/PREFIX (default: `backup.to` in the cluster file)',
  optional: true,
  placeholder: 'LOCATION',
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
      volumes: {
        kind: 'boolean',
        brief: 'Back up PVCs instead of etcd, and wait until the backup finishes',
        default: false,
      },
      ...worldFlag,
      ...outputFlag,
    },
    aliases,
  },
  docs: docsOf(
    'Create a backup (the default for `ichor backup`)',
    'A backup is a tar file that contains a verified etcd snapshot, the cluster file, the files it refers to, and the secrets bundle. It is encrypted with age for the same keys as the bundle.',
    'Ichor reads the file back to verify it. The cluster is not changed.',
    'With --volumes, Ichor runs the volume-backup feature’s job on each node instead.',
  ),
});

const list = buildCommand<ListFlags, [], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runList,
  parameters: { flags: listFlags, aliases },
  docs: docsOf(
    'List the backups of the cluster, newest first',
    'The list includes backups by Ichor and talos-backup, and the daily and pre-upgrade copies on this computer. With --from, no cluster file is needed.',
    'If the volume-backup feature is enabled, the backups of each PVC are listed too.',
  ),
});

const verify = buildCommand<FileFlags & OutputFlags, [string], IchorContext>({
  loader: async () => (await import('./backup.run.ts')).runVerify,
  parameters: { flags: { ...fileFlag, ...outputFlag }, aliases, positional },
  docs: docsOf(
    'Verify a backup and show its contents',
    'Ichor decrypts the backup in memory and checks every byte, without contacting the cluster. Plain etcd snapshots and talos-backup files work too. The exit code is 1 if the file is damaged, or if its secrets bundle cannot decrypt its Secrets.',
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
    'Ichor first verifies the newest good backup, and always keeps it. It prunes only this cluster’s Ichor and talos-backup files, which it recognises by name.',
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
        brief: 'Restore these PVCs instead of etcd: NAMESPACE/NAME, a namespace, or `all` for every lost PVC',
        optional: true,
        variadic: ',',
        placeholder: 'PVC',
      },
      time: {
        kind: 'parsed',
        parse: String,
        brief: 'With --volumes: use the newest backup up to this UTC time, such as 2027-01-03 or "2027-01-03 14:00"',
        optional: true,
        placeholder: 'TIME',
      },
      history: {
        kind: 'parsed',
        parse: String,
        brief:
          'With --volumes: restore from this history (a series of backups in `ichor backup list`), which can belong to another PVC',
        optional: true,
        variadic: ',',
        placeholder: 'ID',
      },
      rehearse: {
        kind: 'boolean',
        brief: 'Only test the backup: start a local etcd from it, count its objects and decrypt a Secret',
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
    'Before wiping anything, Ichor verifies the backup, checks it against the versions and keys of the control planes, and saves the current etcd data. You can also restore onto blank machines.',
    'Afterwards, Ichor reboots every node that stayed up. To restore over a running cluster, pass `--confirm overwrite:etcd`.',
    'If the cluster file or its secrets bundle is missing, Ichor first unpacks the files from the backup, even with --dry-run.',
    'With --volumes, omit BACKUP. Ichor downloads the files that the volume-backup feature saved, stops the workloads that use the PVCs, backs up the current files and replaces them. etcd is not restored.',
  ),
});
