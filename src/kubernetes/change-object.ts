/** Updates an object that controllers also write to, retrying on conflicts. */
import { IchorError } from '../base/errors.ts';
import type { KubernetesCallOptions, LiveObject, ObjectAddress, ObjectServer, PatchOperation } from './port.ts';

/** A merge patch: null removes a key. */
export interface ObjectChange {
  readonly annotations: Readonly<Record<string, string | null>>;
  readonly spec?: Readonly<Record<string, unknown>>;
}

const ATTEMPTS = 8;

/** Returns false if the object does not exist or `changeOf` returns no change. */
export async function changeObject(
  server: ObjectServer,
  place: ObjectAddress,
  changeOf: (object: LiveObject) => ObjectChange | undefined,
  options: KubernetesCallOptions,
): Promise<boolean> {
  for (let attempt = 1; ; attempt += 1) {
    const object = await server.get(place, options);
    const change = object === undefined ? undefined : changeOf(object);
    if (object === undefined || change === undefined) return false;

    const { annotations, ...rest } = change;
    const { resourceVersion } = object.metadata;

    try {
      await server.merge(place, { metadata: { resourceVersion, annotations }, ...rest }, options);
      return true;
    } catch (reason) {
      if (attempt === ATTEMPTS || !(reason instanceof IchorError) || reason.code !== 'world-moved') throw reason;
    }
  }
}

/**
 * Like `changeObject`, with a JSON patch. It is applied only to the version of the object from which `patchOf` made it.
 * Returns false if the object does not exist or `patchOf` returns no patch.
 */
export async function patchObject(
  server: ObjectServer,
  place: ObjectAddress,
  patchOf: (object: LiveObject) => readonly PatchOperation[] | undefined,
  options: KubernetesCallOptions,
): Promise<boolean> {
  let object = await server.get(place, options);

  for (let attempt = 1; ; attempt += 1) {
    const operations = object === undefined ? undefined : patchOf(object);
    if (object === undefined || operations === undefined) return false;

    const { resourceVersion } = object.metadata;
    const isUnchanged: PatchOperation = { op: 'test', path: '/metadata/resourceVersion', value: resourceVersion };

    try {
      await server.patch(place, [isUnchanged, ...operations], options);
      return true;
    } catch (reason) {
      if (attempt === ATTEMPTS || !(reason instanceof IchorError) || reason.code !== 'failed') throw reason;

      // The API server answers a failed `test` like any invalid patch. Only a new version tells them apart.
      object = await server.get(place, options);
      if (object?.metadata.resourceVersion === resourceVersion) throw reason;
    }
  }
}
