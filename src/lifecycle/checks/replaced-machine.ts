/** A machine that is to take the place of another one under the same name, told by the UUID that the former kubelet has reported. */
import type { Finding } from '../../spec/finding.ts';
import type { Cluster } from '../../spec/model.ts';
import { whyUuidIsShared } from '../../catalog/shared-identity.ts';
import {
  nodeIn,
  valueOf,
  type KubernetesNodeObservation,
  type NodeObservation,
  type Observation,
} from '../facts/observation.ts';
import { runningMember } from '../facts/node-state.ts';
import { about } from './node-finding.ts';

export function isOfOtherMachine(
  { reached, facts }: NodeObservation,
  { systemUuid }: Pick<KubernetesNodeObservation, 'systemUuid'>,
): boolean {
  const uuid = valueOf(facts.identity)?.uuid?.toLowerCase();
  if (reached.kind !== 'maintenance' || uuid === undefined || systemUuid === undefined) return false;
  return (
    !isSameUuid(uuid, systemUuid) && whyUuidIsShared(uuid) === undefined && whyUuidIsShared(systemUuid) === undefined
  );
}

/** False also where that is not known. */
export function isOfMachine({ facts }: NodeObservation, { systemUuid }: KubernetesNodeObservation): boolean {
  const uuid = valueOf(facts.identity)?.uuid?.toLowerCase();
  return uuid !== undefined && whyUuidIsShared(uuid) === undefined && isSameUuid(uuid, systemUuid);
}

function isSameUuid(uuid: string, other: string | undefined): boolean {
  return uuid === other || withOtherByteOrder(uuid) === other;
}

/** SMBIOS before 2.6 does not say in which order the first three parts stand, and readers differ. */
function withOtherByteOrder(uuid: string): string {
  const swapped = (part: string): string => (part.match(/../g) ?? []).toReversed().join('');
  return uuid
    .split('-')
    .map((part, index) => (index < 3 ? swapped(part) : part))
    .join('-');
}

/** Both would have the same name, and often the same address. */
export function rivalFindings({ nodes }: Cluster, observation: Observation): readonly Finding[] {
  return nodes.flatMap((node) => {
    const seen = nodeIn(observation, node.name);
    const registered = seen === undefined ? undefined : valueOf(seen.facts.kubernetesNode);
    if (seen?.reached.kind !== 'maintenance') return [];
    const isReady = registered?.ready === true && isOfOtherMachine(seen, registered);
    const old =
      runningMember(observation, node.name)?.hostname ??
      seen.occupant?.hostname ??
      (isReady ? registered.name : undefined);
    if (old === undefined) return [];
    return about(node, {
      severity: 'error',
      rule: 'node-still-runs',
      message: `a new machine waits to become ${node.name}, and the old one still runs ${old === node.name ? 'under that name' : `at its address, as ${old}`}`,
      hint: 'Switch the old machine off (`ichor shutdown` can, while the file describes that one), and never on again with its disk. Kubernetes notices it after 40 seconds; then run this again.',
    });
  });
}

/** Its Node is Ready, on a machine that the file does not describe: new hardware is written there already, or a MAC or address is mistyped. */
export function runsElsewhere(seen: NodeObservation, registered: KubernetesNodeObservation | undefined): boolean {
  const { reached } = seen;
  if (seen.occupant?.hostname === seen.node) return true;
  if (registered?.ready !== true) return false;
  if (reached.kind !== 'unreachable') return reached.kind === 'mistaken' || isOfOtherMachine(seen, registered);
  return reached.tried.length > 0 && !reached.tried.some((address) => registered.internalIps.includes(address));
}
