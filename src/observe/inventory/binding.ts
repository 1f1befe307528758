/** Binds one node of the file to its machine, its member of etcd and its Node. */
import { shellWord } from '../../base/shell-word.ts';
import { hostOfUrl } from '../../spec/ip.ts';
import { wantedIp } from '../../spec/model.ts';
import { areOfOneMachine } from '../facts/kubernetes-nodes.ts';
import type { MachineSpec } from '../facts/machine-spec.ts';
import {
  valueOf,
  type EtcdMember,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { listedMembers, runningMachineOf } from './etcd.ts';
import { isOfMachine, isOfOtherMachine } from './machine-uuid.ts';
import { vmStandingOf, type VmStanding } from './virtual-machine.ts';
import { kubernetesNodeOf } from '../facts/kubernetes.ts';

export interface Binding {
  readonly spec: MachineSpec;
  readonly seen: NodeObservation;
  /** What the cluster has under its name, or else at its address. What belongs to another node is left out. */
  readonly member: EtcdMember | undefined;
  readonly registered: KubernetesNodeObservation | undefined;
  /** The machine waits in maintenance, and that Node was another machine's. */
  readonly replaces: boolean;
  /** The machine behind that Node answers as another node now. */
  readonly isReused: boolean;
  /** The machine that still runs in its place, where the one of the file does not. */
  readonly rival: Rival | undefined;
  /** Its VM on Proxmox, and whether Ichor may change that. */
  readonly vm: VmStanding;
  /** No step is aimed at it. */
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
  const [listed, known] = [findMember(evidence), findNode(evidence)];
  const isMember = listed !== undefined && (spec.role === 'controlplane' || listed.hostname === spec.name);
  const member = isMember && !isOfOtherNode(listed.hostname, evidence) ? listed : undefined;
  const registered = known !== undefined && !isOfOtherNode(known.name, evidence) ? known : undefined;
  const isSecure = seen.reached.kind === 'secure';
  // A new machine must not get the address of any node that runs, also of one that is yet to move.
  const rival = isSecure
    ? undefined
    : findRival(evidence, seen.reached.kind === 'maintenance' ? known : registered, member);
  return {
    spec,
    seen,
    member,
    registered,
    replaces: registered !== undefined && isOfOtherMachine(seen, registered),
    isReused: !isSecure && registered !== undefined && observation.nodes.some((one) => isOfMachine(one, registered)),
    rival,
    vm: vmStandingOf(spec, seen),
    conflict: isSecure
      ? (takenName(evidence) ?? changedRole(spec, seen))
      : rival && takenPlace(evidence, rival, member),
  };
}

function findMember({ spec, seen, observation }: Evidence): EtcdMember | undefined {
  const own = valueOf(seen.facts.etcd);
  if (own?.kind === 'member') return own.self;
  const [members, ip] = [listedMembers(observation), wantedIp(spec)];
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

/** An address in the file may still be that of another node, which is yet to move. */
function isOfOtherNode(name: string, { spec, seen, specs, observation }: Evidence): boolean {
  if (hostnameOf(seen) === name) return false;
  if (name !== spec.name && specs.some((other) => other.name === name)) return true;
  return observation.nodes.some((other) => other !== seen && hostnameOf(other) === name);
}

/** Of a machine that runs its config. */
export function hostnameOf({ reached, facts }: NodeObservation): string | undefined {
  return reached.kind === 'secure' ? valueOf(facts.identity)?.hostname : undefined;
}

/** By its own answer, or by a Node that is Ready where it gave none. */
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
  if (node?.ready !== true || !(isOtherMember || isElsewhere(seen, node))) return undefined;
  return { name: node.name, address: node.internalIps[0] ?? '?' };
}

/** New hardware is in the file already, or a MAC or an address is mistyped. */
function isElsewhere(seen: NodeObservation, node: KubernetesNodeObservation): boolean {
  const { reached } = seen;
  if (reached.kind !== 'unreachable') return reached.kind === 'mistaken' || isOfOtherMachine(seen, node);
  return reached.tried.length > 0 && !reached.tried.some((address) => node.internalIps.includes(address));
}

/** For a command about the node: that machine would stay up, with the cluster's keys. */
export function rivalWords(node: string, { name, address }: Rival): Omit<Conflict, 'rule'> {
  return {
    message: `${name} still runs at ${address}, on a machine that is not the ${node} of the file`,
    hint: `Nothing was changed. Write ${name} into the file with the address and MAC of that machine, or switch it off for good. Then run this again.`,
  };
}

/** Both machines would have the same name, or the same address. */
function takenPlace({ spec: { name }, seen }: Evidence, rival: Rival, member?: EtcdMember): Conflict | undefined {
  if (seen.reached.kind !== 'maintenance') return undefined;
  if (member?.hostname === rival.name && rival.name !== name)
    return {
      rule: 'address-of-a-member',
      message: `${name} is to get the address of ${rival.name}, which is a member of etcd and still runs`,
      hint: `Give ${name} another address, or take ${rival.name} out first: \`ichor remove ${shellWord(rival.name)}\`.`,
    };
  return {
    rule: 'node-still-runs',
    message: `a new machine waits to become ${name}, and the old one still runs ${rival.name === name ? 'under that name' : `at its address, as ${rival.name}`}`,
    hint: 'Switch the old machine off (`ichor shutdown` can, while the file describes that one), and never on again with its disk. Kubernetes notices it after 40 seconds; then run this again.',
  };
}

/** As when two names were swapped in the file: a drain would empty the wrong machine. Hostnames show it also while Kubernetes is down. */
function takenName({ spec: { name }, seen, specs, observation }: Evidence): Conflict | undefined {
  const own = valueOf(seen.facts.kubernetesNode) ?? undefined;
  const runsAs = own?.name ?? hostnameOf(seen);
  if (runsAs === undefined || runsAs === name || !('address' in seen.reached)) return undefined;
  const other = own && valueOf(observation.kubernetes)?.nodes.find((node) => node.name === name);
  const isGone = other?.ready === false;
  // Its own Node of before.
  if (isGone && own !== undefined && areOfOneMachine(own, other)) return undefined;
  const isTaken = other !== undefined || observation.nodes.some((one) => one !== seen && hostnameOf(one) === name);
  // Only Kubernetes knows of a machine that is off.
  const mayBeSwapped = valueOf(observation.kubernetes) === undefined && specs.some((one) => one.name === runsAs);
  if (!isTaken && !mayBeSwapped) return undefined;
  return {
    rule: 'name-taken',
    message: `the file calls the machine at ${seen.reached.address} ${name}, and in the cluster it is ${runsAs}; ${name} ${isTaken ? 'is' : 'may be'} another machine there`,
    hint: isGone
      ? `If that machine is gone for good, write ${runsAs} into the file again, run \`ichor remove ${shellWord(name)}\`, and rename afterwards.`
      : 'Put the names back, or rename step by step: write a free name for one of the two, `ichor apply --confirm rename:NAME`, then the name that it is to have.',
  };
}

/** Every rule for etcd and for disruptions would judge it by the wrong role. */
function changedRole({ name, role }: MachineSpec, { facts }: NodeObservation): Conflict | undefined {
  const type = valueOf(facts.config)?.differences.find(
    (one) => one.document === 'v1alpha1' && one.path === 'machine.type',
  );
  if (type?.from === undefined) return undefined;
  // `init` and `join` are older words for the two.
  const runs = /controlplane|init/.test(type.from) ? 'controlplane' : 'worker';
  if (runs === role) return undefined;
  return {
    rule: 'role-changed',
    message: `${name} runs as ${runs}, and the file says ${role}: a role changes only with a reset`,
    hint: `Write \`role: ${runs}\` back and run \`ichor reset ${shellWord(name)}\`. Then change the role and run \`ichor apply\`.`,
  };
}
