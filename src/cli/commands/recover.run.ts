/** The code of `ichor recover`. */
import { resolve } from 'node:path';
import { snapshotKeys } from '../../app/credentials/secrets.ts';
import { createDatabaseFile } from '../../backup/database-file.ts';
import { recover } from '../../lifecycle/restore/index.ts';
import { withDeferredWarnings, requireClusterAndWarn } from '../cluster-file.ts';
import { runOperation } from '../cluster/run-operation.ts';
import type { IchorContext } from '../context.ts';
import type { RecoverFlags } from './recover.ts';

export async function runRecover(this: IchorContext, flags: RecoverFlags): Promise<void> {
  const context = withDeferredWarnings(this, flags);
  const cluster = await requireClusterAndWarn(context, flags.file);
  const snapshot = createDatabaseFile(
    flags.snapshot,
    resolve(context.cwd, flags.snapshot),
    snapshotKeys(context, cluster),
  );
  await runOperation(context, flags, recover({ snapshot }), {
    cluster,
    request: { submit: flags.submit },
    noteKey: 'source',
  });
}
