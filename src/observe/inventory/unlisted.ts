/** Finds cluster machines that were removed from the cluster file, or never added to it. */
import { hostOfUrl } from '../../spec/ip.ts';
import { controlPlanes, wantedIp } from '../../spec/model.ts';
import { belongToSameMachine } from '../facts/kubernetes-nodes.ts';
import type { Fleet, MachineSpec } from '../facts/machine-spec.ts';
import {
  nodeIn,
  valueOf,
  type EtcdMember,
  type KubernetesNodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { listedMembers, runningMachineOf } from './etcd.ts';

export interface UnlistedMachine {
  readonly name: string;
  readonly member: EtcdMember | undefined;
  readonly registered: KubernetesNodeObservation | undefined;
  readonly isRunning: boolean;
  /** Absent if a node in the cluster file now answers at this address. */
  readonly address: string | undefined;
}

type Nodes = Pick<Fleet, 'nodes'>;

export function unlistedMachines(cluster: Nodes, observation: Observation): readonly UnlistedMachine[] {
  // Match etcd members only against control plane addresses: a worker that has a member's address is not that member.
  const isPlane = createNodeMatcher(cluster, observation, controlPlanes(cluster));
  const isNamed = createNodeMatcher(cluster, observation, cluster.nodes);
  const members = listedMembers(observation).filter(
    ({ hostname, peerUrls }) => hostname !== '' && !isPlane(hostname, peerUrls.map(hostOfUrl)),
  );
  const nodes = (valueOf(observation.kubernetes)?.nodes ?? []).filter(
    (node) => !isNamed(node.name, node.internalIps) || isReplaced(node, cluster, observation),
  );
  const names = new Set([...members.map(({ hostname }) => hostname), ...nodes.map(({ name }) => name)]);

  return [...names].flatMap((name) => machineNamed(name, cluster, observation) ?? []);
}

/** True if neither etcd nor Kubernetes knows the node's name, and no Node has its address. False if Kubernetes could not be read. */
export function isUnknownToCluster(node: MachineSpec, cluster: Nodes, observation: Observation): boolean {
  const isAddressTaken = valueOf(observation.kubernetes)?.nodes.some(({ internalIps }) =>
    internalIps.includes(wantedIp(node) ?? ''),
  );
  return isAddressTaken === false && machineNamed(node.name, cluster, observation) === undefined;
}

/** Finds a machine by its name in etcd or Kubernetes. */
export function machineNamed(name: string, cluster: Nodes, observation: Observation): UnlistedMachine | undefined {
  const member = listedMembers(observation).find(({ hostname }) => hostname === name);
  const registered = valueOf(observation.kubernetes)?.nodes.find((node) => node.name === name);
  if (member === undefined && registered === undefined) return undefined;

  const address = registered?.internalIps[0] ?? member?.peerUrls.map(hostOfUrl)[0];
  const answers = member !== undefined && runningMachineOf(member, observation) !== undefined;
  const isTaken = cluster.nodes.some((node) => reachedAddress(observation, node) === address);

  return {
    name,
    member,
    registered,
    isRunning: answers || registered?.ready === true || registered?.waitsForCni === true,
    address: isTaken ? undefined : address,
  };
}

/** Builds a spec so that a run can reach the unlisted machine. It counts as a container if the other nodes are, since clusters are never mixed. */
export function specOfUnlisted({ name, member, address }: UnlistedMachine, { nodes }: Nodes): MachineSpec {
  return {
    name,
    role: member === undefined ? 'worker' : 'controlplane',
    address: address === undefined ? { kind: 'dhcp' } : { kind: 'static', ip: address },
    identity: { macs: [] },
    platform: nodes.every(({ platform }) => platform === 'container') ? 'container' : 'metal',
  };
}

function reachedAddress(observation: Observation, { name }: MachineSpec): string | undefined {
  const reached = nodeIn(observation, name)?.reached;
  return reached?.kind === 'secure' ? reached.address : undefined;
}

/** Returns a test for whether a machine is in the cluster file. It matches by name or by address, since hostnames may differ from node names. */
function createNodeMatcher(
  { nodes }: Nodes,
  observation: Observation,
  byAddress: readonly MachineSpec[],
): (name: string, addresses: readonly string[]) => boolean {
  const names = new Set(nodes.map(({ name }) => name));
  const places = new Set(byAddress.flatMap((node) => [wantedIp(node), reachedAddress(observation, node)]));
  return (name, addresses) => names.has(name) || addresses.some((address) => places.has(address));
}

/** True if another machine, with its own Node, has taken over this Node's address. */
function isReplaced(node: KubernetesNodeObservation, { nodes }: Nodes, observation: Observation): boolean {
  if (node.ready || nodes.some(({ name }) => name === node.name)) return false;
  return observation.nodes.some(({ reached, facts }) => {
    const own = valueOf(facts.kubernetesNode);
    const isThere = reached.kind === 'secure' && node.internalIps.includes(reached.address);
    return isThere && own?.ready === true && own.name !== node.name && !belongToSameMachine(own, node);
  });
}
