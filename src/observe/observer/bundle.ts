/** Adds the state of the secrets bundle to a full observation. */
import { controlPlanes } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { judgeBundle, outdatedSecrets, type BundleState, type NodeBundleEvidence } from '../facts/bundle-state.ts';
import { valueOf, type NodeFacts, type Reached } from '../facts/observation.ts';
import type { ObserverDeps } from './cluster-observer.ts';
import { isFullObservation, type ObservationPass } from './passes.ts';

type BundleDeps = Pick<ObserverDeps, 'cluster' | 'bundle' | 'findBundleCopy'>;

export interface ComparedNode {
  readonly node: string;
  readonly reached: Pick<Reached, 'kind'>;
  readonly facts: Pick<NodeFacts, 'bundleMatch'>;
}

const HANDSHAKES: Partial<Record<Reached['kind'], NodeBundleEvidence['handshake']>> = {
  secure: 'accepted',
  foreign: 'refused',
};

export function bundlePass(deps: BundleDeps): ObservationPass {
  return async (seen, { request }) =>
    deps.bundle === undefined || !isFullObservation(request)
      ? seen
      : { ...seen, bundle: await readBundleState(deps, deps.bundle, seen.nodes) };
}

export async function readBundleState(
  { cluster, findBundleCopy }: BundleDeps,
  bundle: SecretsBundle,
  nodes: readonly ComparedNode[],
): Promise<BundleState> {
  const planes = new Set(controlPlanes(cluster).map(({ name }) => name));
  const nodeEvidence = nodes.map(({ node, reached, facts }) => ({
    node,
    isControlPlane: planes.has(node),
    handshake: HANDSHAKES[reached.kind],
    match: valueOf(facts.bundleMatch),
  }));
  const state = judgeBundle(cluster.secrets, bundle, nodeEvidence);

  return outdatedSecrets(state).length === 0 ? state : { ...state, copy: await findBundleCopy?.() };
}
