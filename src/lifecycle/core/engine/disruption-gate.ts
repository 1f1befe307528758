/** Observes a node's peers right before the node is disrupted, since something other than this run may have disrupted them. */
import type { FactName, Observation } from '../../../observe/facts/observation.ts';
import type { Observer } from '../../../observe/observer/observer.ts';
import type { Step } from '../step/step.ts';
import type { Fleet } from '../../../observe/facts/machine-spec.ts';

export interface GateDeps {
  readonly cluster: Fleet;
  readonly observer: Observer;
}

export type Clearance =
  | { readonly kind: 'seen'; readonly observation: Observation }
  | { readonly kind: 'wait'; readonly waitingFor: string };

/**
 * The facts to read from each peer. They include the boot id, which is the only way to identify a machine's
 * Node after a rename.
 */
const FACTS: Readonly<Record<'controlplane' | 'worker', readonly FactName[]>> = {
  controlplane: ['stage', 'services', 'etcd', 'bootId', 'kubernetesNode', 'notInEffect', 'apiServer'],
  worker: ['stage', 'services', 'bootId', 'kubernetesNode'],
};

/** Observes the node's peers and merges the result into `known`, the earlier observation. */
export async function observeBeforeDisruption(
  { cluster, observer }: GateDeps,
  known: Observation,
  step: Step,
  signal: AbortSignal,
): Promise<Clearance> {
  const role = cluster.nodes.find(({ name }) => name === step.node)?.role ?? 'controlplane';
  const peers = cluster.nodes.filter((other) => other.role === role).map(({ name }) => name);
  const now = await observer.observe({ nodes: peers, facts: FACTS[role], kubernetes: true }, signal);
  const others = known.nodes.filter((seen) => !now.nodes.some((other) => other.node === seen.node));
  return { kind: 'seen', observation: { ...now, nodes: [...now.nodes, ...others] } };
}
