/** `ichor recover`: recovers etcd after a permanent loss of quorum. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, type OperationFlags } from './operation.ts';
import { RUN_EXIT_CODES } from '../shared-help.ts';

export interface RecoverFlags extends OperationFlags {
  readonly snapshot: string;
  readonly submit: boolean;
}

export const recoverCommand = buildCommand<RecoverFlags, [], IchorContext>({
  loader: async () => (await import('./recover.run.ts')).runRecover,
  parameters: {
    flags: {
      ...operationFlags,
      snapshot: {
        kind: 'parsed',
        parse: String,
        brief:
          'The etcd snapshot, plain or encrypted with age. If the file does not exist, Ichor first saves the surviving data there',
        placeholder: 'FILE',
      },
      submit: {
        kind: 'boolean',
        brief: 'Submit schematics to the Image Factory, and wait for the installers before installing a new machine',
        default: true,
      },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
  },
  docs: docsOf(
    BRIEFS.recover,
    'Use this only if etcd cannot regain quorum. If you can bring the failed control planes back, do that instead.',
    'Recovery runs the same checks and repairs as `ichor restore`, and can also start from the newest surviving database. Ichor wipes EPHEMERAL on the control planes that have etcd data, restores etcd on one of them, lets the others join, and reboots the workers.',
    'Confirm each wiped or lost control plane, as in `--confirm erase:cp-1,forget:cp-3`. If a node’s database cannot be saved, add `skip:backup/NODE`.',
    'If the command is interrupted, run it again. The snapshot contains the cluster’s data, so keep it safe.',
    RUN_EXIT_CODES,
  ),
});
