/**
 * Records an address change on the Node before it happens. Afterwards nothing else shows that host-network pods still use the old address, and
 * that the node must reboot.
 */
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

const MOVES_FROM = RECORDS.movesFrom.name;

export interface FormerPlace {
  readonly address: string;
  /** The id of the boot in which the address was changed. */
  readonly bootId: string;
}

const placeOf = (name: string) => ({ apiVersion: 'v1', plural: 'nodes', name });

/** Undefined if the annotation is missing or malformed. */
export function formerPlaceOf(annotations: Readonly<Record<string, string>>): FormerPlace | undefined {
  const [address, bootId, ...more] = (annotations[MOVES_FROM] ?? '').split(' ');
  return address === undefined || bootId === undefined || more.length > 0 ? undefined : { address, bootId };
}

/** An undefined `place` removes the annotation. */
export async function noteFormerPlace(
  objects: ObjectServer,
  name: string,
  place: FormerPlace | undefined,
  options: KubernetesCallOptions,
): Promise<void> {
  const value = place === undefined ? null : `${place.address} ${place.bootId}`;
  await objects.merge(placeOf(name), { metadata: { annotations: { [MOVES_FROM]: value } } }, options);
}
