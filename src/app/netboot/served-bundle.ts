/** Verifies a server's bundle before it hands out a config: the cluster's secrets may have been rotated since the server started. */
import { IchorError } from '../../base/errors.ts';
import { monotonic } from '../../base/system.ts';
import { outdatedBundle } from '../../lifecycle/core/index.ts';
import type { BundleState } from '../../observe/facts/bundle-state.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { verifyBundleOver } from '../credentials/verify-bundle.ts';
import { talosNetwork, withDnsNames } from '../nodes/access.ts';
import type { ClusterSource, ServerHost } from './host.ts';

/** How long a bundle check is cached, so that machines that boot together share one check. */
const CACHE_MS = 10_000;

/** The returned function rejects if the bundle is outdated or in rotation. Its message is logged as the reason why a machine waits. */
export function createBundleCheck(
  { environment, signal }: ServerHost,
  source: ClusterSource,
  bundle: SecretsBundle,
): (cluster: Cluster) => Promise<void> {
  let last: { readonly at: number; readonly state: Promise<BundleState> } | undefined;
  const verify = async (cluster: Cluster): Promise<BundleState> => {
    const way = {
      cluster,
      ...talosNetwork(withDnsNames(environment, cluster)),
      credentials: await source.issueCredentials(bundle),
    };
    return verifyBundleOver(way, { cluster, bundle, environment }, signal);
  };

  return async (cluster) => {
    const at = monotonic(environment.clock);
    if (last === undefined || at - last.at >= CACHE_MS) last = { at, state: verify(cluster) };
    const state = await last.state;
    const why =
      outdatedBundle(state)?.message ??
      (state.rotation && `\`ichor rotate ${state.rotation}\` had not finished when the server started`);
    if (why !== undefined) throw new IchorError('refused', `${why}. Restart the server with the current bundle`);
  };
}
