/** `ichor etcd`: etcd status and maintenance. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, runs, type OperationFlags } from './operation.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface EtcdFlags extends FileFlags, OutputFlags, WorldFlags {}

export interface AlarmsFlags extends OperationFlags {
  readonly clear: boolean;
}

const status = buildCommand<EtcdFlags, [], IchorContext>({
  loader: async () => (await import('./etcd.run.ts')).runEtcdStatus,
  parameters: { flags: { ...fileFlag, ...worldFlag, ...outputFlag }, aliases: { f: 'file', o: 'output' } },
  docs: docsOf(
    'Show the members of etcd: leader, database size and quota, lag',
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
    'List the alarms of etcd, or clear NOSPACE',
    '--clear is refused while CORRUPT is listed, and when the data itself fills the quota.',
    'Exit code 0: no alarm is left. 2: with --dry-run. 3: there is an alarm. 4: refused. 5: not reachable.',
  ),
});

const defrag = buildCommand<OperationFlags, [], IchorContext>({
  loader: runs((operations) => operations.defrag()),
  parameters: { flags: operationFlags, aliases: { f: 'file', y: 'yes', o: 'output' } },
  docs: docsOf(
    'Defragment the database of each etcd member',
    'Members are defragmented one at a time, the leader last. Each is unavailable during its turn, so all must be healthy. It also works during an etcd alarm; `ichor etcd alarms --clear` also clears the alarm.',
    'Exit code 0: done. 1: invalid input. 2: --dry-run found work. 3: failed on a node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});

export const etcdRoutes = buildRouteMap({
  routes: { status, defrag, alarms },
  docs: docsOf(BRIEFS.etcd, 'For the other etcd commands of talosctl: `ichor talosctl NODE -- etcd members`.'),
});
