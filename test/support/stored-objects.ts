/** An object server over plain JSON, for the readers of stored records. It has none of the API's checks. */
import type { ObjectAddress, ObjectServer } from '../../src/kubernetes/port.ts';
import { fieldsOf, isRecord } from '../../src/base/record.ts';

/** `objects` has each object under `PLURAL/NAMESPACE/NAME`, and is changed in place. */
export function serveObjects(objects: Record<string, unknown>): ObjectServer {
  const keyOf = ({ plural, namespace = '', name }: ObjectAddress) => `${plural}/${namespace}/${name}`;
  const merge = async (place: ObjectAddress, patch: unknown) =>
    (objects[keyOf(place)] = merged(objects[keyOf(place)], patch));

  const server = {
    get: async (place: ObjectAddress) => objects[keyOf(place)],
    list: async ({ plural }: ObjectAddress) =>
      Object.entries(objects).flatMap(([key, object]) => (key.startsWith(`${plural}/`) ? object : [])),
    apply: merge,
    merge,
    remove: async (place: ObjectAddress) => void delete objects[keyOf(place)],
  };

  return server as unknown as ObjectServer;
}

/** JSON merge patch (RFC 7386). */
function merged(target: unknown, patch: unknown): unknown {
  if (!isRecord(patch)) return patch;

  const before = fieldsOf(target);
  const changed = Object.entries(patch).map(([key, value]) => [key, merged(before[key], value)]);

  return Object.fromEntries(
    Object.entries({ ...before, ...Object.fromEntries(changed) }).filter(([, value]) => value !== null),
  );
}
