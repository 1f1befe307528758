/** Finds the data that a plan erases while Kubernetes does not answer: from etcd's database, or else from the node's folders. */
import { verifySnapshot } from '../../../backup/verify-snapshot.ts';
import { isDataPath } from '../../../kubernetes/drain/pods.ts';
import type { ClusterLoad } from '../../../kubernetes/drain/preview.ts';
import { STORED_LOAD, storedLoad } from '../../../kubernetes/drain/stored-load.ts';
import { hasEtcd } from '../../../observe/facts/node-state.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import type { Finding } from '../../../spec/finding.ts';
import { openNode } from '../step/change-node.ts';
import type { StepTools } from '../step/step-context.ts';
import type { Step } from '../step/step.ts';
import { unmountedDataFindings, wipedClaimFindings, wipedFolderFindings, type Unmounting } from './lost-claims.ts';

type Access = Pick<StepTools, 'reach'> & { readonly signal: AbortSignal };

/** The folders in which pods usually get a folder of their own. */
const PARENTS = ['/var', '/var/lib', '/var/mnt', '/opt'];

export async function wipedDataWithoutApi(
  { wiping: steps, unmounting }: { readonly wiping: readonly Step[]; readonly unmounting: readonly Unmounting[] },
  load: ClusterLoad | undefined,
  observation: Observation,
  access: Access,
): Promise<readonly Finding[]> {
  if (load !== undefined)
    return [
      ...steps.flatMap((step, index) => wipedClaimFindings(step, load, observation, steps.slice(0, index))),
      ...unmounting.flatMap((unmount) => unmountedDataFindings(unmount, load, observation)),
    ];

  const findings = steps.map(async (step) =>
    wipedFolderFindings(step, await readFolders(step.node ?? '', access), observation),
  );
  return (await Promise.all(findings)).flat();
}

/** Uses the newest readable database. etcd's file can be read without quorum, and also after a reboot, when no pod runs. */
export async function readStoredLoad({ nodes }: Observation, access: Access): Promise<ClusterLoad | undefined> {
  let newest: { readonly revision: number; readonly load: ClusterLoad | undefined } | undefined;
  for (const { node: name } of nodes.filter(hasEtcd)) {
    try {
      const node = await openNode(name, access);
      if (node === undefined) continue;

      const database = await verifySnapshot(node.session.etcdDatabaseFile(node.options), 'file', {
        selection: STORED_LOAD,
      });
      if (database.kind !== 'whole' || database.revision <= (newest?.revision ?? 0)) continue;

      const { selected } = database.contents;
      newest = { revision: database.revision, load: selected && storedLoad(selected) };
    } catch {
      // Another member or the node's folders may still tell.
      access.signal.throwIfAborted();
    }
  }

  return newest?.load;
}

/** Returns the folders that do not belong to Talos or Kubernetes. The result is undefined if the node cannot list them. */
async function readFolders(name: string, access: Access): Promise<readonly string[] | undefined> {
  try {
    const node = await openNode(name, access);
    if (node === undefined) return undefined;
    const lists = await Promise.all(PARENTS.map((path) => node.session.listFiles(path, node.options)));
    const folders = lists.flatMap((entries) => entries ?? []).filter(({ isFolder }) => isFolder);
    return folders.map(({ path }) => path).filter((path) => isDataPath(path) && !PARENTS.includes(path));
  } catch {
    access.signal.throwIfAborted();
    return undefined;
  }
}
