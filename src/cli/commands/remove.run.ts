import { resolve } from 'node:path';
import { loadFile } from '../../app/project/cluster-file.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { remove } from '../../lifecycle/teardown/index.ts';
import { removeNode } from '../../spec/edit-remove-node.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { errorsIn, withDeferredWarnings, requireClusterAndWarn } from '../cluster-file.ts';
import { runOperation } from '../cluster/run-operation.ts';
import type { IchorContext } from '../context.ts';
import { say, stderrColours } from '../output.ts';
import { renderShortFindings } from '../terminal/findings.ts';
import type { RemoveFlags } from './remove.ts';

export async function runRemove(this: IchorContext, flags: RemoveFlags, node: string): Promise<void> {
  const context = withDeferredWarnings(this, flags);
  const cluster = await requireClusterAndWarn(context, flags.file);
  await runOperation(context, flags, remove({ node, keepsDisk: flags.keepDisk, deletesVm: flags.deleteVm }), {
    cluster,
  });
  const isNamed = cluster.nodes.some(({ name }) => name === node);
  if (isNamed && !flags.dryRun) await removeFromFile(context, flags, cluster, node);
}

/** Removes the node from the file, or reminds the user to. Otherwise the next `ichor apply` would add it again. */
async function removeFromFile(
  context: IchorContext,
  { edit }: RemoveFlags,
  cluster: Cluster,
  node: string,
): Promise<void> {
  const where = cluster.originOf(['nodes', node])?.where;
  const place = where === undefined ? cluster.file : `${where.file}:${where.line}`;
  if (!edit) {
    say(context, `Now delete ${node} from the cluster file (${place}). Otherwise \`ichor apply\` will add it again.`);
    return;
  }

  const file = where?.file ?? cluster.file;
  const path = resolve(context.cwd, file);
  await replaceFile(path, removeNode(readTextFile(path, file), node));
  say(context, `Removed ${node} from ${file}.`);
  const { findings } = await loadFile(context, cluster.file);

  // A feature or a patch may still name the node.
  if (!hasErrors(findings)) return;

  say(context, `The cluster file still refers to ${node} elsewhere. Correct this by hand before the next command:`);
  say(context, renderShortFindings(errorsIn(findings), stderrColours(context)));
}
