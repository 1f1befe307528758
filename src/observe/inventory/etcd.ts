/** Summarises etcd across all observed machines, including any that are not in the file. Membership, health and alarms are separate facts. */
import { etcdClusters } from '../facts/etcd-clusters.ts';
import { hasEtcd, isVoter } from '../facts/node-state.ts';
import {
  valueOf,
  type EtcdMember,
  type EtcdObservation,
  type Observation,
  type OtherMachine,
} from '../facts/observation.ts';

export interface EtcdInventory {
  /** The number of voters, including unreachable ones. */
  readonly size: number;
  /** The observed nodes that vote. */
  readonly voters: readonly { readonly node: string; readonly healthy: boolean }[];
  /** Voters that a working etcd lists, but that were not observed running. */
  readonly missing: readonly EtcdMember[];
  /** Describes the evidence that a live etcd exists, which recovering the observed nodes would not replace. Undefined if there is none. */
  readonly liveEvidence: string | undefined;
  /** Describes the evidence that any etcd exists, even if it is only data without quorum. Undefined if there is none. */
  readonly existenceEvidence: string | undefined;
  /** The size of this node's etcd cluster, or 0 if the node is not a member. Includes learners, unlike `votersWith`. */
  membersWith(node: string): number;
  votersWith(node: string): number;
}

export function etcdOf(observation: Observation): EtcdInventory {
  const { nodes } = observation;
  const members = nodes.flatMap(({ node, facts }) => {
    const etcd = valueOf(facts.etcd);
    return etcd?.kind === 'member' ? [{ node, ...etcd }] : [];
  });
  const voters = members.filter(({ self }) => !self.learner);
  const liveEvidence =
    members[0] === undefined ? evidenceOfEtcdElsewhere(observation) : `etcd is running on ${members[0].node}`;
  const holder = nodes.find(hasEtcd)?.node;
  const listOf = (name: string): readonly EtcdMember[] => members.find(({ node }) => node === name)?.members ?? [];
  const isSeen = (member: EtcdMember): boolean =>
    members.some(({ self }) => self.id === member.id) || runningMachineOf(member, observation) !== undefined;

  return {
    size: Math.max(voters.length, ...members.map((one) => one.members.filter(({ learner }) => !learner).length)),
    voters: voters.map(({ node, healthy }) => ({ node, healthy })),
    missing: listedMembers({ nodes: nodes.filter(isVoter).slice(0, 1) }).filter((one) => !one.learner && !isSeen(one)),
    liveEvidence,
    membersWith: (node) => listOf(node).length,
    votersWith: (node) => listOf(node).filter(({ learner }) => !learner).length,
    existenceEvidence: holder === undefined ? liveEvidence : `${holder} has etcd data or membership`,
  };
}

function evidenceOfEtcdElsewhere({ kubernetes, others = [] }: Observation): string | undefined {
  if (kubernetes.kind === 'read') return `the Kubernetes API answers at ${kubernetes.value.server}`;
  const holder = others.find(({ etcd }) => etcd !== undefined && etcd.kind !== 'none');
  if (holder === undefined) return undefined;
  const state = holder.etcd?.kind === 'member' ? 'is a member of etcd' : 'may have etcd data';
  return `${holder.hostname ?? 'a machine'} at ${holder.address}, which the file does not describe, ${state}`;
}

/** The union of the member lists of all members that answered. */
export function listedMembers({ nodes, others = [] }: Pick<Observation, 'nodes' | 'others'>): readonly EtcdMember[] {
  const answers: readonly (EtcdObservation | undefined)[] = [
    ...nodes.map(({ facts }) => valueOf(facts.etcd)),
    ...others.map(({ etcd }) => etcd),
  ];
  const lists = answers.flatMap((etcd) => (etcd?.kind === 'member' ? etcd.members : []));
  return [...new Map(lists.map((member) => [member.id, member])).values()];
}

/** Finds a member's machine among those that are not in the cluster file. */
export function runningMachineOf({ id, hostname }: EtcdMember, { others = [] }: Observation): OtherMachine | undefined {
  const machine = others.find(
    ({ memberId, etcd }) => memberId === id || (etcd?.kind === 'member' && etcd.self.id === id),
  );
  return machine && { ...machine, hostname };
}

/** One of several etcd clusters that have the same secrets: there was more than one bootstrap. */
export interface SeparateEtcd {
  /** The control planes, by their names in the cluster file. */
  readonly nodes: readonly string[];
  readonly isBehindEndpoint: boolean;
  /** Absent if no API server of this etcd answers. */
  readonly kubernetes?: { readonly bornAt: number; readonly nodes: readonly string[] };
}

/** Empty unless there are several etcd clusters. */
export function separateEtcds({ nodes, served = [] }: Observation): readonly SeparateEtcd[] {
  const clusters = etcdClusters(nodes).map((own) => own.map(({ node }) => node));
  if (clusters.length < 2) return [];

  return clusters.map((names) => {
    const own = served.find(({ by }) => by !== undefined && names.includes(by));
    if (own === undefined) return { nodes: names, isBehindEndpoint: false };
    const isBehindEndpoint = served.some(({ by, bornAt }) => by === undefined && bornAt === own.bornAt);
    return { nodes: names, isBehindEndpoint, kubernetes: { bornAt: own.bornAt, nodes: own.nodes } };
  });
}
