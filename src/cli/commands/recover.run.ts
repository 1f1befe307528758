/** The code of `ichor recover`. */
import { resolve } from 'node:path';
import { createDatabaseFile } from '../../backup/database-file.ts';
import { snapshotKeys } from '../../app/secrets.ts';
import { requireClusterAndWarn } from '../cluster-file.ts';
import type { IchorContext } from '../context.ts';
import type { RecoverFlags } from './recover.ts';
import { runOperation } from '../cluster/run-operation.ts';
import { recover } from '../../lifecycle/operations/recover.ts';

export async function runRecover(this: IchorContext, flags: RecoverFlags): Promise<void> {
  const cluster = await requireClusterAndWarn(this, flags.file);
  const snapshot = createDatabaseFile(flags.snapshot, resolve(this.cwd, flags.snapshot), snapshotKeys(this, cluster));
  await runOperation(this, flags, recover({ snapshot }), {
    cluster,
    request: { submit: flags.submit },
    noteKey: 'source',
  });
}
