/** Encrypted copies of a rotated bundle in the state folder, where no `git checkout` discards them. Each copy is a bundle file itself. */
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { makeFolder } from '../../base/written-file.ts';
import { replacePrivateFile } from '../../secrets/private-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { toPathSegment } from '../../store/paths.ts';
import type { Environment } from '../environment/environment.ts';

interface CopyTarget {
  readonly cluster: Cluster;
  readonly environment: Environment;
}

function copiesFolder({ cluster, environment }: CopyTarget): string {
  return join(environment.volume ?? environment.stateFolder, 'bundles', toPathSegment(cluster.name));
}

/** The path at which a run that starts now saves its copy. File names sort by time. */
export function bundleCopyPath(target: CopyTarget): string {
  const time = new Date(target.environment.clock.now()).toISOString().replaceAll(/[-:.]/g, '');
  return join(copiesFolder(target), `secrets-${time}.yaml`);
}

/** Writes the copy, and verifies it by reading it back. */
export async function writeBundleCopy(path: string, encrypted: string | Uint8Array): Promise<void> {
  const hint =
    'Free some disk space, or choose another state directory with XDG_STATE_HOME. Then run the same command again.';
  await makeFolder(dirname(path), { mode: 0o700, hint });
  await replacePrivateFile(path, encrypted);
  if (!(await readFile(path)).equals(Buffer.from(encrypted)))
    throw new IchorError('failed', `the copy of the bundle in ${path} differs from what was written`, { hint });
}

/** Returns undefined if there is no copy or the folder cannot be read. */
export async function newestBundleCopy(target: CopyTarget): Promise<string | undefined> {
  const names = await readdir(copiesFolder(target)).catch(() => []);
  const newest = names
    .filter((name) => /^secrets-\w+\.yaml$/.test(name))
    .toSorted()
    .at(-1);
  return newest && join(copiesFolder(target), newest);
}
