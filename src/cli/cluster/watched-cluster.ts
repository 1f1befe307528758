/** Opens the cluster of a talosconfig for `watch` and `ui`. */
import type { Environment } from '../../app/environment/environment.ts';
import type { WatchedFile } from '../../app/watch/files.ts';
import { IchorError } from '../../base/errors.ts';
import type { IchorContext } from '../context.ts';
import type { AccessFlags } from '../flags.ts';
import { openEnvironment } from '../world.ts';
import { refuseAccessConflicts, withOwnConfigs } from './examined-cluster.ts';

export interface WatchedAccess {
  readonly environment: Environment;
  /** Absent without --talosconfig. */
  readonly running?: WatchedFile;
}

/** Reads the client configs, and contacts no machine: the cluster may be down when a service starts. */
export async function openWatchedAccess(
  context: IchorContext,
  flags: AccessFlags & Parameters<typeof openEnvironment>[1],
  paths: readonly string[],
): Promise<WatchedAccess> {
  const { talosconfig } = flags;
  refuseAccessConflicts({ ...flags, file: paths[0] });
  if (talosconfig === undefined) return { environment: openEnvironment(context, flags) };

  const [{ readGivenAccess }, { runningClusterSource }] = await Promise.all([
    import('../../app/credentials/given-access.ts'),
    import('../../app/watch/surveyor.ts'),
  ]);
  const choice = { ...flags, talosconfig };
  const access = await readGivenAccess(context, choice);
  const own = withOwnConfigs(context, flags, access.context);
  const environment = openEnvironment(own, flags);

  return { environment, running: runningClusterSource(own, environment, choice, access) };
}

/** Throws if a flag of `ichor watch` needs a cluster file, and --talosconfig is given. `given` has the names of the flags that are set. */
export function refuseFlagsOfFiles(given: readonly string[]): void {
  const [flag, why] = Object.entries(FLAGS_OF_FILES).find(([name]) => given.includes(name)) ?? [];
  if (flag === undefined || !given.includes('talosconfig')) return;

  throw new IchorError('invalid-input', `--${flag} ${why}, so it cannot be combined with --talosconfig`, {
    hint: `Remove --${flag}, or write a cluster file with \`ichor import cluster\`.`,
  });
}

const FLAGS_OF_FILES = {
  apply: 'changes a cluster to match its file',
  git: 'reads cluster files from a repository',
};
