/** `ichor recover`: recovers etcd after a permanent loss of quorum. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { operationFlags, type OperationFlags } from './operation.ts';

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
        brief:
          'Submit the schematic to the Image Factory and wait for its installer, before a new machine is installed',
        default: true,
      },
    },
    aliases: { f: 'file', y: 'yes', o: 'output' },
  },
  docs: docsOf(
    BRIEFS.recover,
    'Use it only if etcd cannot regain quorum. If the control planes can come back, bring them back instead.',
    'It works like `ichor restore`, with the same checks and repairs, and can also start from the newest surviving database. It wipes EPHEMERAL on the control planes that have etcd data, restores etcd on one, lets the others join, and reboots the workers.',
    'Each wiped or lost control plane needs a consent: `--confirm erase:cp-1,forget:cp-3`. A database that cannot be saved needs `skip:backup/NODE`.',
    'After an interruption, run the same command again. The snapshot holds the cluster’s data: keep it safe.',
    'Exit code 0: done. 1: invalid input. 2: --dry-run found work. 3: failed on the node. 4: refused. 5: unreachable or timed out. 130: interrupted.',
  ),
});
