/** Finds the services and static pods that a config change restarts. */
import { STATIC_POD_COMPONENTS } from '../../observe/facts/kubernetes-components.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import type { NodeSpec } from '../../spec/model.ts';

/** Returns the services that the changes restart. Static pods count only on control planes. */
export function servicesRestartedBy(
  differences: readonly ConfigDifference[],
  { role }: NodeSpec,
  observed: NodeObservation,
): readonly string[] {
  const own = differences.flatMap(({ effect }) => effect?.services ?? []);
  const services = new Set(differences.length > 0 && isRewritten(observed) ? [...own, ...RESTARTED_BY_REWRITE] : own);
  return [...services].filter((name) => role === 'controlplane' || !name.startsWith('kube-'));
}

/**
 * Components that restart when the config is rewritten for Talos 1.14, since the new documents give them
 * different arguments and files.
 */
const RESTARTED_BY_REWRITE = ['kubelet', ...STATIC_POD_COMPONENTS];

export function isRewritten({ facts }: NodeObservation): boolean {
  return valueOf(facts.config)?.isRewritten === true;
}
