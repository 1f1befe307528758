/** Matches one node in the cluster file to its machine, its etcd member and its Kubernetes Node. */
import { shellWord } from '../../base/shell-word.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { wantedIp } from '../../spec/model.ts';
import { belongToSameMachine } from '../facts/kubernetes-nodes.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import {
  valueOf,
  type EtcdMember,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { listedMembers, runningMachineOf } from './etcd.ts';
import { belongsToMachine, belongsToOtherMachine } from './machine-uuid.ts';
import { classifyVm, type VmOwnership } from './virtual-machine.ts';
import { kubernetesNodeOf } from '../facts/kubernetes.ts';
import { MACHINE_TYPE } from '../../talos/settings/rows/host.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface Binding {
  readonly spec: MachineSpec;
  readonly seen: NodeObservation;
  /** This node's etcd member. Like the Node in `registered`, it is matched by name or else by address, unless it belongs to another node. */
  readonly member: EtcdMember | undefined;
  readonly registered: KubernetesNodeObservation | undefined;
  /** True if the machine is in maintenance mode, and the `registered` Node belonged to another machine. */
  readonly replaces: boolean;
  /** True if the `registered` Node's machine now answers as another node. */
  readonly isReused: boolean;
  /** Another machine that still runs as this node, in place of the machine that the cluster file specifies. */
  readonly rival: Rival | undefined;
  /** The node's Proxmox VM, and whether Ichor may change it. */
  readonly vm: VmOwnership;
  /** While there is a conflict, no step targets the node. */
  readonly conflict: Conflict | undefined;
}

export interface Rival {
  readonly name: string;
  readonly address: string;
}

export interface Conflict {
  readonly rule: 'name-taken' | 'role-changed' | 'node-still-runs' | 'address-of-a-member';
  readonly message: string;
  readonly hint: string;
}

interface Evidence {
  readonly spec: MachineSpec;
  readonly seen: NodeObservation;
  readonly specs: readonly MachineSpec[];
  readonly observation: Observation;
}

export function bind(evidence: Evidence): Binding {
  const { spec, seen, observation } = evidence;
  const listed = findMember(evidence);
  const known = findNode(evidence);
  const isMember = listed !== undefined && (spec.role === 'controlplane' || listed.hostname === spec.name);
  const member = isMember && !belongsToOtherNode(listed.hostname, evidence) ? listed : undefined;
  const registered = known !== undefined && !belongsToOtherNode(known.name, evidence) ? known : undefined;
  const isSecure = seen.reached.kind === 'secure';

  // A new machine must not get the address of a running node, even one that is about to move.
  const rival = isSecure
    ? undefined
    : findRival(evidence, seen.reached.kind === 'maintenance' ? known : registered, member);

  return {
    spec,
    seen,
    member,
    registered,
    replaces: registered !== undefined && belongsToOtherMachine(seen, registered),
    isReused:
      !isSecure && registered !== undefined && observation.nodes.some((one) => belongsToMachine(one, registered)),
    rival,
    vm: classifyVm(spec, seen),
    conflict: isSecure
      ? (nameConflict(evidence) ?? roleConflict(spec, seen))
      : rival && rivalConflict(evidence, rival, member),
  };
}

function findMember({ spec, seen, observation }: Evidence): EtcdMember | undefined {
  const own = valueOf(seen.facts.etcd);
  if (own?.kind === 'member') return own.self;

  const members = listedMembers(observation);
  const ip = wantedIp(spec);

  return (
    members.find(({ hostname }) => hostname === spec.name) ??
    members.find(({ peerUrls }) => ip !== undefined && peerUrls.some((url) => hostOfUrl(url) === ip))
  );
}

function findNode({ spec, seen, observation }: Evidence): KubernetesNodeObservation | undefined {
  const { kubernetesNode } = seen.facts;
  const fact = kubernetesNode.kind === 'read' ? kubernetesNode : kubernetesNodeOf(spec, observation.kubernetes);
  return valueOf(fact) ?? undefined;
}

/**
 * True if this Node or member name belongs to another node. A match by address can be wrong while that other node has yet to move off the
 * address.
 */
function belongsToOtherNode(name: string, { spec, seen, specs, observation }: Evidence): boolean {
  if (hostnameOf(seen) === name) return false;
  if (name !== spec.name && specs.some((other) => other.name === name)) return true;
  return observation.nodes.some((other) => other !== seen && hostnameOf(other) === name);
}

/** The machine's hostname, or undefined unless it runs its config. */
export function hostnameOf({ reached, facts }: NodeObservation): string | undefined {
  return reached.kind === 'secure' ? valueOf(facts.identity)?.hostname : undefined;
}

/** Finds another machine that still runs as this node. Prefers a reachable machine, and falls back to a machine whose Node is Ready. */
function findRival(
  { spec, seen, observation }: Evidence,
  registered: KubernetesNodeObservation | undefined,
  member: EtcdMember | undefined,
): Rival | undefined {
  const answers =
    (member && runningMachineOf(member, observation)) ??
    observation.others?.find(({ placeOf }) => placeOf === spec.name);
  if (answers !== undefined) return { name: answers.hostname ?? spec.name, address: answers.address };

  const namesake = observation.nodes.find((one) => hostnameOf(one) === spec.name)?.reached;
  if (seen.reached.kind === 'maintenance' && namesake?.kind === 'secure')
    return { name: spec.name, address: namesake.address };

  const ofMember = valueOf(observation.kubernetes)?.nodes.find(({ name }) => name === member?.hostname);
  const isOtherMember = ofMember !== undefined && ofMember.name !== spec.name && seen.reached.kind === 'maintenance';
  const node = isOtherMember ? ofMember : registered;
  if (node?.ready !== true || !(isOtherMember || runsOnOtherMachine(seen, node))) return undefined;

  return { name: node.name, address: node.internalIps[0] ?? '?' };
}

/** True if the Node runs on another machine: the file already names new hardware, or has a mistyped MAC or address. */
function runsOnOtherMachine(seen: NodeObservation, node: KubernetesNodeObservation): boolean {
  const { reached } = seen;
  if (reached.kind !== 'unreachable') return reached.kind === 'mistaken' || belongsToOtherMachine(seen, node);
  return reached.tried.length > 0 && !reached.tried.some((address) => node.internalIps.includes(address));
}

/** The error for a command on a node that still runs on another machine. Going ahead would leave that machine running with the cluster's keys. */
export function rivalRefusal(node: string, { name, address }: Rival): Omit<Conflict, 'rule'> {
  return {
    message: `${name} still runs at ${address}, on a different machine than the cluster file gives for ${node}`,
    hint: `${NOTHING_CHANGED} Add ${name} to the cluster file with the address and MAC of that machine, or switch it off for good. Then run this again.`,
  };
}

/** Reports a conflict if the new and the old machine would share a name or an address. */
function rivalConflict({ spec: { name }, seen }: Evidence, rival: Rival, member?: EtcdMember): Conflict | undefined {
  if (seen.reached.kind !== 'maintenance') return undefined;
  if (member?.hostname === rival.name && rival.name !== name)
    return {
      rule: 'address-of-a-member',
      message: `${name} would get the address of ${rival.name}, which is a member of etcd and still runs`,
      hint: `Give ${name} another address, or take ${rival.name} out first: \`ichor remove ${shellWord(rival.name)}\`.`,
    };

  return {
    rule: 'node-still-runs',
    message: `a new machine waits to become ${name}, and the old one still runs ${rival.name === name ? 'under that name' : `at its address, as ${rival.name}`}`,
    hint: 'Switch the old machine off (`ichor shutdown NODE` works while the file still describes it), and never boot it from its disk again. Kubernetes notices it after 40 seconds; then run this again.',
  };
}

/**
 * Detects a name that belongs to another machine, as after swapping two names in the file. A drain would then empty the wrong machine.
 * Hostnames reveal this even while Kubernetes is down.
 */
function nameConflict({ spec: { name }, seen, specs, observation }: Evidence): Conflict | undefined {
  const own = valueOf(seen.facts.kubernetesNode) ?? undefined;
  const runsAs = own?.name ?? hostnameOf(seen);
  if (runsAs === undefined || runsAs === name || !('address' in seen.reached)) return undefined;

  const other = own && valueOf(observation.kubernetes)?.nodes.find((node) => node.name === name);
  const isGone = other?.ready === false;

  // The other Node is this machine's own, from before a rename.
  if (isGone && own !== undefined && belongToSameMachine(own, other)) return undefined;

  const isTaken = other !== undefined || observation.nodes.some((one) => one !== seen && hostnameOf(one) === name);
  // While Kubernetes is down, a swap with a powered-off machine cannot be ruled out.
  const mayBeSwapped = valueOf(observation.kubernetes) === undefined && specs.some((one) => one.name === runsAs);
  if (!isTaken && !mayBeSwapped) return undefined;

  return {
    rule: 'name-taken',
    message: `the machine at ${seen.reached.address} is ${name} in the cluster file, but runs as ${runsAs}; another machine ${isTaken ? 'has' : 'may have'} the name ${name}`,
    hint: isGone
      ? `If that machine is gone for good, restore the name ${runsAs} in the cluster file, run \`ichor remove ${shellWord(name)}\`, and rename afterwards.`
      : 'Restore the names, or rename in steps: give one of the two an unused name, run `ichor apply --confirm rename:NAME`, then set its final name.',
  };
}

/** A changed role is a conflict, since the etcd and disruption rules would use the wrong role. */
function roleConflict({ name, role }: MachineSpec, { facts }: NodeObservation): Conflict | undefined {
  const type = valueOf(facts.config)?.differences.find(MACHINE_TYPE.is);
  if (type?.from === undefined) return undefined;

  // `init` and `join` are the old names for `controlplane` and `worker`.
  const runs = /controlplane|init/.test(type.from) ? 'controlplane' : 'worker';
  if (runs === role) return undefined;

  return {
    rule: 'role-changed',
    message: `${name} runs as ${runs}, but the file says ${role}: changing a role requires a reset`,
    hint: `Restore \`role: ${runs}\` and run \`ichor reset ${shellWord(name)}\`. Then change the role and run \`ichor apply\`.`,
  };
}
