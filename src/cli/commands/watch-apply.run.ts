/** Creates the Git source and the applier for the flags in `watch-apply.ts`. */
import { resolve } from 'node:path';
import { createApplier } from '../../app/gitops/applier.ts';
import { attempt } from '../../app/gitops/attempt.ts';
import { Branch } from '../../app/gitops/branch.ts';
import { refuseUnknownNames } from '../../app/gitops/order.ts';
import type { Host } from '../../app/environment/host.ts';
import { localFiles, Watch, type WatchOptions } from '../../app/watch/watch.ts';
import { IchorError } from '../../base/errors.ts';
import { isFolder } from '../../base/text-file.ts';
import type { UnattendedFlags } from './watch-apply.ts';

/** Calls `Watch.open` with the file source (local or Git) and the background tasks that the flags select. */
export async function openWatch(
  host: Host,
  flags: UnattendedFlags & { readonly webhook?: readonly string[]; readonly heartbeat?: string },
  paths: readonly string[],
  options: Omit<WatchOptions, 'source'> & Partial<Pick<WatchOptions, 'source'>>,
): Promise<Watch> {
  refuseIneffectiveFlags(flags);
  const confinement = {
    allowsExec: flags.allowExec,
    paths: (flags.allowPath ?? []).map((path) => resolve(host.cwd, path)),
  };

  // Files in Git must not be able to read the environment variables of webhooks and the heartbeat, since their URLs are secrets.
  const hidden = [flags.webhook ?? [], flags.heartbeat ?? []].flat().map((word) => /(?:^|=)env:(.*)$/.exec(word)?.[1]);
  const env = Object.fromEntries(Object.entries(host.env).filter(([name]) => !hidden.includes(name)));
  const { stateFolder } = options.environment;
  const branch =
    flags.git === undefined
      ? undefined
      : new Branch({ ...host, env }, { ...flags, url: flags.git, paths, confinement, stateFolder });
  const isFile = (path: string): boolean => /\.ya?ml$/.test(path) && !isFolder(resolve(host.cwd, path));
  const order = { first: flags.order ?? [], isByFiles: paths.every(isFile) };
  let watch: Watch | undefined;
  const applier = flags.apply ? [createApplier({ order, branch, attempt, states: () => watch?.states() ?? [] })] : [];

  try {
    const source = options.source ?? branch ?? localFiles(host, paths);
    watch = await Watch.open(host, { ...options, source, actors: [...(options.actors ?? []), ...applier] });
    refuseUnknownNames(order, watch.states());
    return watch;
  } catch (reason) {
    branch?.close();
    throw reason;
  }
}

function refuseIneffectiveFlags({
  apply,
  git,
  order,
  branch,
  fromCommit,
  allowExec,
  allowPath,
}: UnattendedFlags): void {
  const ofGit = Object.entries({
    branch,
    'from-commit': fromCommit,
    'allow-exec': allowExec,
    'allow-path': allowPath?.[0],
  });
  const [flag, needed] =
    !apply && order?.[0] !== undefined
      ? ['order', 'apply']
      : [git === undefined ? ofGit.find(([, value]) => value)?.[0] : undefined, 'git'];
  if (flag !== undefined)
    throw new IchorError('invalid-input', `--${flag} has no effect without --${needed}`, {
      hint: `Add --${needed}, or remove --${flag}.`,
    });
}
