/** The real cluster for benches of single commands. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { parse, stringify } from 'yaml';
import { findCluster, startCluster, type RealCluster } from '../test/talos/cluster/cluster.ts';
import { builtIchor } from '../test/talos/cluster/folder.ts';
import type { ClusterFile } from '../test/talos/cluster/site.ts';

/** For what a new cluster still does when it is called healthy. */
const SETTLE_MS = 30_000;

/** Uses the running cluster of this checkout, and leaves it running. Without one, brings up one of this shape, from the file that `prepare` returns. */
export async function onLabCluster<T>(
  measure: (cluster: RealCluster) => Promise<T>,
  shape = { controlPlanes: 3, workers: 0 },
  prepare = (file: ClusterFile): ClusterFile => file,
): Promise<T> {
  // The sources may have changed since the cluster was started.
  builtIchor();
  const running = findCluster();
  if (running !== undefined) return measure(running);

  const { cluster } = await startCluster(shape);
  const path = join(cluster.folder, 'cluster.yaml');

  try {
    writeFileSync(path, stringify(prepare(parse(readFileSync(path, 'utf8')))));
    await cluster.output('ichor', 'apply', '--yes');
    await wait(SETTLE_MS);
    return await measure(cluster);
  } finally {
    await cluster.down();
  }
}
