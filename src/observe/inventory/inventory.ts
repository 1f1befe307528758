/**
 * The inventory joins the cluster file with data from Talos, etcd, Kubernetes and the hypervisor, in one pure function. It matches each node
 * to its Node and etcd member, detects old machines that still run, and gives steps their targets.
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
import { bind, rivalRefusal, type Binding } from './binding.ts';
import { etcdOf, type EtcdInventory } from './etcd.ts';
import { unlistedMachines, type UnlistedMachine } from './unlisted.ts';
import { NOTHING_CHANGED, RUN_CHANGED_NOTHING } from '../../base/no-change.ts';

/** A binding whose machine matches the file, is configured, and is reachable. */
export type Target = Binding & { readonly seen: NodeObservation & { readonly reached: { readonly kind: 'secure' } } };

export interface Inventory {
  /** One binding per node in the cluster file, then one per admitted machine. */
  readonly bindings: readonly Binding[];
  /** etcd members and Nodes that match no node in the cluster file. */
  readonly unlisted: readonly UnlistedMachine[];
  /** Names or addresses of the machines that run in this cluster, and that the file does not describe. */
  readonly runningUnlisted: readonly string[];
  readonly etcd: EtcdInventory;
  /** The Nodes of all these machines. */
  readonly registered: readonly KubernetesNodeObservation[];
  /** Returns the node's binding, reachable or not. Throws on a conflict, or if the node still runs on a machine other than the file's. */
  binding(name: string): Binding;
  /** Like `binding`, but also throws if the machine is unreachable or not configured. */
  target(name: string): Target;
}

/** `admitted` lists observed machines that are not in the cluster file. */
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
    const refusal = found.rival === undefined ? found.conflict : rivalRefusal(name, found.rival);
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
    throw new IchorError('refused', `${node} is in maintenance: it has no config, and does not accept this call`, {
      hint: `${NOTHING_CHANGED} Use its power button, or give it a config with \`ichor apply\` first.`,
    });

  const why = 'why' in reached ? `: ${reached.why}` : '';
  throw new IchorError('unreachable', `${node} does not answer with its config${why}`, {
    hint: `${RUN_CHANGED_NOTHING} An earlier run may have shut the node down. Check its state with \`ichor status\`.`,
  });
}
