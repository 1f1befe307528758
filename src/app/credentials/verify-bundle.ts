/** Verifies the bundle against the control planes' configs, for commands that need no full observation. */
import { messageOf } from '../../base/errors.ts';
import { NodeSessions, type NodeSessionsOptions } from '../../observe/discovery/node-sessions.ts';
import { bundleMatchFact } from '../../observe/facts/bundle-match.ts';
import type { BundleState } from '../../observe/facts/bundle-state.ts';
import { unread } from '../../observe/facts/observation.ts';
import { createNodeRenderer } from '../../observe/machine-config/render-nodes.ts';
import { readBundleState, type ComparedNode } from '../../observe/observer/bundle.ts';
import { controlPlanes, type NodeSpec } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import { newestBundleCopy } from './bundle-copies.ts';
import type { Host } from '../environment/host.ts';
import { openAccess, type AccessRequest } from '../nodes/access.ts';

/** Rejects only when aborted. If no control plane answers, the state of every secret is unknown. */
export async function verifyBundle(host: Host, request: AccessRequest): Promise<BundleState> {
  return verifyBundleOver((await openAccess(host, request)).way, request, host.signal);
}

/** Like `verifyBundle`, with the caller's connector and credentials. */
export async function verifyBundleOver(
  way: NodeSessionsOptions,
  request: AccessRequest,
  signal: AbortSignal,
): Promise<BundleState> {
  const { cluster, bundle } = request;
  const render = createNodeRenderer(cluster, { bundle, features: samplesFor(cluster) });
  const reach = new NodeSessions(way);
  const compare = async (node: NodeSpec): Promise<ComparedNode> => {
    const connection =
      (await reach.reachWithoutSearch(node.name, signal)) ?? (await reach.reach(node.name, 'thorough', signal));
    const { reached } = connection;
    if (connection.kind === 'closed')
      return { node: node.name, reached, facts: { bundleMatch: unread(connection.reached.why) } };

    const source = { session: connection.session, mode: connection.reached.kind, options: { signal }, bundle };
    const bundleMatch = await bundleMatchFact
      .bundleMatch({ ...source, wantedConfig: { config: render(node).config } })
      .catch((reason: unknown) => unread<never>(messageOf(reason)));

    return { node: node.name, reached, facts: { bundleMatch } };
  };
  const nodes = await Promise.all(controlPlanes(cluster).map(compare)).finally(() => reach.close());
  signal.throwIfAborted();

  return readBundleState({ cluster, findBundleCopy: () => newestBundleCopy(request) }, bundle, nodes);
}
