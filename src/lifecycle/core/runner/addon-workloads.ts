/** Finds the workloads of the add-ons that Ichor installs with its own defaults. The items of `bootstrap` are the user's. */
import { isChainAddon } from '../../../addons/index.ts';
import { listWorkloads } from '../../../kubernetes/addons/observe.ts';
import { ownerOf } from '../../../kubernetes/addons/owner.ts';
import type { LiveObject, ObjectServer } from '../../../kubernetes/port.ts';
import { valueOf, type Observation } from '../../../observe/facts/observation.ts';

/** Returns `namespace/name` for each. The result is empty if they cannot be listed, which only costs a notice too many. */
export async function readAddonWorkloads(
  server: ObjectServer,
  { platform }: Observation,
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const { addons = [], leftToGit = [] } = (platform && valueOf(platform)) ?? {};
  const own = addons.filter(({ name }) => !isChainAddon(name) && !leftToGit.includes(name));
  if (own.length === 0) return new Set();

  const workloads = await listWorkloads(server, { signal }).catch(() => []);
  signal.throwIfAborted();
  const isOwn = (live: LiveObject): boolean => {
    const owner = ownerOf(live);
    return own.some(({ name, release }) =>
      owner.kind === 'helm'
        ? release !== undefined && owner.release === `${release.namespace}/${release.name}`
        : owner.kind === 'ichor' && owner.addon === name,
    );
  };

  return new Set(workloads.filter(isOwn).map(({ metadata }) => `${metadata.namespace}/${metadata.name}`));
}
