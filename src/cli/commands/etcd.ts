/** `ichor etcd`: etcd status and maintenance. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

export interface EtcdFlags extends FileFlags, OutputFlags, WorldFlags {}

export interface AlarmsFlags extends OperationFlags {
  readonly clear: boolean;
}

const status = buildCommand<EtcdFlags, [], IchorContext>({
  loader: async () => (await import('./etcd.run.ts')).runEtcdStatus,
  parameters: { flags: { ...fileFlag, ...worldFlag, ...outputFlag }, aliases: { f: 'file', o: 'output' } },
  docs: docsOf(
    'Show the etcd members, with the leader, database sizes, quota and lag',
    'LAG is the number of log entries that a member has not applied yet. The command needs neither quorum nor the Kubernetes API.',
    'Exit code 0: all members are healthy. 3: a member is unreachable, has no leader, or has raised an alarm. 5: no member is reachable.',
  ),
});

const alarms = buildCommand<AlarmsFlags, [], IchorContext>({
  loader: async () => (await import('./etcd.run.ts')).runEtcdAlarms,
  parameters: {
    flags: {
      clear: { kind: 'boolean', brief: 'Fix NOSPACE: back up, defragment, disarm, and test a write', default: false },
      ...operationFlags,
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
  },
  docs: docsOf(
    'List etcd alarms, or clear NOSPACE',
    'Ichor refuses --clear if there is a CORRUPT alarm, or if the data would still fill the quota after defragmentation.',
    'Exit code 0: no alarms remain. 2: --dry-run found changes. 3: an alarm is active. 4: refused. 5: unreachable.',
  ),
});

const defrag = buildCommand<OperationFlags, [], IchorContext>({
  loader: runs((operations) => operations.defrag()),
  parameters: { flags: operationFlags, aliases: { f: 'file', y: 'yes', o: 'output' } },
  docs: docsOf(
    'Defragment the database of each etcd member',
    'Ichor defragments one member at a time, the leader last. A member is unavailable during its turn, so all members must be healthy. This works during an etcd alarm, but only `ichor etcd alarms --clear` clears the alarm.',
    RUN_EXIT_CODES,
  ),
});

export const etcdRoutes = buildRouteMap({
  routes: { status, defrag, alarms },
  docs: docsOf(BRIEFS.etcd, 'For other etcd commands, use talosctl, as in `ichor talosctl NODE -- etcd members`.'),
});
