/** Reads the CNI from the GitOps repository, but only until the cluster has one. After that the GitOps tool manages it. */
import { cniAndRepository, findCni, type CniInGit } from '../../addons/git/held-cni.ts';
import type { AddonSources } from '../../addons/sources.ts';
import { messageOf } from '../../base/errors.ts';
import { FLANNEL_AGENT } from '../../kubernetes/flannel.ts';
import type { Cluster } from '../../spec/model.ts';
import { read, unread, valueOf, type Observation } from '../facts/observation.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

/** Undefined if the cluster file names no repository, or in a simulation. */
export type ReadCniInGit = (signal: AbortSignal) => Promise<CniInGit | undefined>;

/** Reads Git once per command, so that the plan and the installation see the same state. */
export function createCniReader(
  cluster: Cluster,
  sources: Pick<AddonSources, 'readRepository'> | undefined,
): ReadCniInGit {
  let known: Promise<CniInGit | undefined> | undefined;
  const readCni = async (signal: AbortSignal): Promise<CniInGit | undefined> => {
    const both = cniAndRepository(cluster);
    const files = both === undefined ? undefined : await sources?.readRepository(both.repository, signal);
    return files === undefined ? undefined : findCni(cluster, files);
  };

  return (signal) => (known ??= readCni(signal));
}

export function cniInGitPass(readCni: ReadCniInGit): ObservationPass {
  return async (seen, { request, signal }) => {
    if (!isFullObservation(request) || hasCni(seen)) return seen;
    const cniInGit = await readCniFact(readCni, signal);
    return cniInGit === undefined ? seen : { ...seen, cniInGit };
  };
}

/** A repository that cannot be read gives an unread fact. */
export async function readCniFact(
  readCni: ReadCniInGit | undefined,
  signal: AbortSignal,
): Promise<Observation['cniInGit']> {
  try {
    const found = await readCni?.(signal);
    if (found === undefined) return undefined;
    if (found.kind === 'unclear') return unread(found.why);
    return read(found.kind === 'held' ? found.summary : null, 'the GitOps repository');
  } catch (reason) {
    signal.throwIfAborted();
    return unread(messageOf(reason));
  }
}

function hasCni({ platform }: Observation): boolean {
  const found = platform === undefined ? undefined : valueOf(platform);
  if (found === undefined) return false;

  // Talos' flannel does not count: the file's CNI is to replace it.
  return (
    found.networkAgents.some(({ object }) => object !== FLANNEL_AGENT) ||
    found.addons.some(({ name }) => name === 'cni')
  );
}
