/**
 * Releases objects that somebody else has taken over, without changing any value. While Ichor stays in `managedFields`, a field that the new
 * owner drops would remain in the object.
 */
import { patchObject } from '../change-object.ts';
import { objects, text } from '../objects.ts';
import type { LiveObject, ObjectServer, PatchOperation } from '../port.ts';
import { readInventory, writeInventory } from './inventory.ts';
import { KindResolver } from './kinds.ts';
import { objectKey, type ObjectReference } from './manifests.ts';
import { ADDON_ANNOTATION, FIELD_MANAGER, ownerOf } from './owner.ts';

/** Returns the objects that Ichor no longer owns. */
export async function handOver(
  server: ObjectServer,
  addon: string,
  signal: AbortSignal,
  isOwn = (live: LiveObject): boolean => ownerOf(live).kind === 'ichor',
): Promise<readonly ObjectReference[]> {
  const inventory = await readInventory(server, addon, { signal });
  if (inventory === undefined) return [];

  const kinds = new KindResolver(server);
  const given: ObjectReference[] = [];

  for (const object of inventory.objects) {
    const address = await kinds.addressOf(object, { signal });
    if (address === undefined) continue;

    const isGiven = await patchObject(server, address, (live) => (isOwn(live) ? undefined : releaseOf(live)), {
      signal,
    });
    if (isGiven) given.push(object);
  }

  const gone = new Set(given.map(objectKey));
  const left = inventory.objects.filter((object) => !gone.has(objectKey(object)));

  if (given.length > 0)
    await writeInventory(
      server,
      addon,
      { ...inventory, objects: left, foreign: [...(inventory.foreign ?? []), ...given] },
      { signal },
    );

  return given;
}

/** Removes Ichor's annotation, and its entries in `managedFields`. */
function releaseOf({ metadata: { annotations = {}, managedFields } }: LiveObject): readonly PatchOperation[] {
  const others = objects(managedFields).filter((entry) => text(entry, 'manager') !== FIELD_MANAGER);
  const key = ADDON_ANNOTATION.replaceAll('/', '~1');

  return [
    ...(ADDON_ANNOTATION in annotations ? [{ op: 'remove' as const, path: `/metadata/annotations/${key}` }] : []),
    // The API server ignores an empty list; `[{}]` clears it.
    { op: 'replace', path: '/metadata/managedFields', value: others.length === 0 ? [{}] : others },
  ];
}
