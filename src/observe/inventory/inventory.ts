/**
 * The machines of a cluster: one pure function joins what the file, Talos, etcd, Kubernetes and a hypervisor say. "Which Node is it", "which
 * member" and "does the old machine still run" are answered here, and a step gets its target here.
 */
import { IchorError } from '../../base/errors.ts';
import type { Cluster } from '../../spec/model.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import {
  nodeIn,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { bind, rivalWords, type Binding } from './binding.ts';
import { etcdOf, type EtcdInventory } from './etcd.ts';
import { unlistedMachines, type UnlistedMachine } from './unlisted.ts';

/** A machine that answers with its config, and is the one that is meant. */
export type Target = Binding & { readonly seen: NodeObservation & { readonly reached: { readonly kind: 'secure' } } };

export interface Inventory {
  /** One for each node of the file, then for each other machine that was observed like one. */
  readonly bindings: readonly Binding[];
  /** Members and Nodes that no node of the file is. */
  readonly unlisted: readonly UnlistedMachine[];
  /** Names or addresses of the machines that run in this cluster, and that the file does not describe. */
  readonly runningUnlisted: readonly string[];
  readonly etcd: EtcdInventory;
  /** The Nodes of all these machines. */
  readonly registered: readonly KubernetesNodeObservation[];
  /** In any state. Refuses a conflict, and a node that still runs on another machine than the file describes. */
  binding(name: string): Binding;
  /** As `binding`; also refuses a machine that does not answer with its config. */
  target(name: string): Target;
}

/** `admitted`: machines that the file lacks, and that the observation has. */
export function identify(
  cluster: Pick<Cluster, 'nodes'>,
  observation: Observation,
  admitted: readonly MachineSpec[] = [],
): Inventory {
  const specs = [...cluster.nodes, ...admitted];
  const bindings = specs.flatMap((spec) => {
    const seen = nodeIn(observation, spec.name);
    return seen === undefined ? [] : [bind({ spec, seen, specs, observation })];
  });
  const binding = (name: string): Binding => {
    const found = bindings.find(({ spec }) => spec.name === name);
    if (found === undefined) throw new IchorError('not-found', `the file has no node ${name}`);
    const refusal = found.rival === undefined ? found.conflict : rivalWords(name, found.rival);
    if (refusal !== undefined) throw new IchorError('refused', refusal.message, { hint: refusal.hint });
    return found;
  };
  const unlisted = unlistedMachines(cluster, observation);
  const running = [
    ...admitted.map(({ name }) => name),
    ...unlisted.flatMap(({ name, isRunning }) => (isRunning ? name : [])),
    ...(observation.others ?? []).map(({ hostname, address }) => hostname ?? address),
  ];
  return {
    bindings,
    unlisted,
    runningUnlisted: [...new Set(running)],
    registered: [...new Set([...bindings, ...unlisted].flatMap(({ registered }) => registered ?? []))],
    etcd: etcdOf(observation),
    binding,
    target: (name) => requireAnswer(binding(name)),
  };
}

export function isTarget(binding: Binding): binding is Target {
  return binding.seen.reached.kind === 'secure';
}

function requireAnswer(binding: Binding): Target {
  if (isTarget(binding)) return binding;
  const { node, reached } = binding.seen;
  if (reached.kind === 'maintenance')
    throw new IchorError('refused', `${node} is in maintenance: it has no config, and takes no such call`, {
      hint: 'Nothing was changed. Use its power button, or give it a config with `ichor apply` first.',
    });
  const why = 'why' in reached ? `: ${reached.why}` : '';
  throw new IchorError('unreachable', `${node} does not answer with its config${why}`, {
    hint: 'This run changed nothing. An earlier one may have switched it off: `ichor status` shows what can be seen of it.',
  });
}
