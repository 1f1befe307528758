/** Keeps a plan from describing an existing cluster as new just because it does not answer yet. */
import { nodeIn, valueOf } from '../../observe/facts/observation.ts';
import { controlPlanes } from '../../spec/model.ts';
import { wasPlanned, type Draft } from '../core/step/draft.ts';

/** True if a control plane has etcd, or if none of them is known to be blank. */
export function mayClusterExist(draft: Draft): boolean {
  const { cluster, observation, hasNewSecrets } = draft.input;
  if (hasNewSecrets === true) return false;

  const planes = controlPlanes(cluster).flatMap(({ name }) => nodeIn(observation, name) ?? []);
  if (planes.some(({ facts }) => valueOf(facts.etcd)?.kind === 'member')) return true;

  return !planes.some(
    ({ node, reached, facts }) =>
      reached.kind === 'maintenance' || valueOf(facts.etcd)?.kind === 'none' || wasPlanned(draft, `create-vm/${node}`),
  );
}
