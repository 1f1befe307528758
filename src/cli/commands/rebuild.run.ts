/** The code of `ichor rebuild`. */
import { selectNodes } from '../../app/project/cluster-file.ts';
import { IchorError } from '../../base/errors.ts';
import { rebuild, rebuildAll } from '../../lifecycle/rebuild/index.ts';
import { requireCluster } from '../cluster-file.ts';
import { runOperation } from '../cluster/run-operation.ts';
import type { IchorContext } from '../context.ts';
import type { RebuildFlags } from './rebuild.ts';

export async function runRebuild(this: IchorContext, flags: RebuildFlags): Promise<void> {
  const { node, keep = [], wipeDisk, again, submit } = flags;
  if (node !== undefined && keep.length > 0)
    throw new IchorError('invalid-input', '--keep and --node cannot be used together', {
      hint: '--node rebuilds one machine, and keeps all others.',
    });

  const cluster = await requireCluster(this, flags.file);
  if (keep.length > 0) selectNodes(cluster, keep);
  const operation = node === undefined ? rebuildAll({ keep, wipeDisk, again }) : rebuild({ node, wipeDisk, again });
  await runOperation(this, flags, operation, { cluster, request: { submit } });
}
