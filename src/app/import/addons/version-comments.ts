/** Gives the version of each imported add-on its Renovate comment. */
import type { FactoredSpec } from '../../../spec/import/factored.ts';
import { specText } from '../../../spec/import/write-spec.ts';
import { loadCluster, type LoadOptions } from '../../../spec/load.ts';
import { renovateCommentsFor } from '../../outdated/renovate.ts';
import { CLUSTER_FILE } from '../report.ts';

export async function withAddonComments(spec: FactoredSpec, readFile: LoadOptions['readFile']): Promise<FactoredSpec> {
  const { cluster } = await loadCluster({
    path: CLUSTER_FILE,
    readFile: (path) => (path === CLUSTER_FILE ? specText(spec) : readFile(path)),
  });
  if (cluster === undefined) return spec;

  const remarks = renovateCommentsFor(cluster)
    .filter(({ path }) => path[0] !== 'nodes')
    .map(({ path, comment }) => ({ path: path.map(String), above: [comment], below: [] }));
  return { ...spec, remarks: [...(spec.remarks ?? []), ...remarks] };
}
