/** Matches a Node to a machine by the UUID that its kubelet reports. */
import { whyUuidIsShared } from '../../catalog/shared-identity.ts';
import { valueOf, type KubernetesNodeObservation, type NodeObservation } from '../facts/observation.ts';

export function belongsToOtherMachine(
  { reached, facts }: NodeObservation,
  { systemUuid }: Pick<KubernetesNodeObservation, 'systemUuid'>,
): boolean {
  const uuid = valueOf(facts.identity)?.uuid?.toLowerCase();
  if (reached.kind !== 'maintenance' || uuid === undefined || systemUuid === undefined) return false;
  return (
    !isSameUuid(uuid, systemUuid) && whyUuidIsShared(uuid) === undefined && whyUuidIsShared(systemUuid) === undefined
  );
}

/** True if the Node reports this machine's UUID. False if the UUID is unknown or not unique. */
export function belongsToMachine({ facts }: NodeObservation, { systemUuid }: KubernetesNodeObservation): boolean {
  const uuid = valueOf(facts.identity)?.uuid?.toLowerCase();
  return uuid !== undefined && whyUuidIsShared(uuid) === undefined && isSameUuid(uuid, systemUuid);
}

export function isSameUuid(uuid: string, other: string | undefined): boolean {
  return uuid === other || withOtherByteOrder(uuid) === other;
}

/** SMBIOS before 2.6 leaves the byte order of the first three fields undefined, and readers differ. */
function withOtherByteOrder(uuid: string): string {
  const swapped = (part: string): string => (part.match(/../g) ?? []).toReversed().join('');
  return uuid
    .split('-')
    .map((part, index) => (index < 3 ? swapped(part) : part))
    .join('-');
}
