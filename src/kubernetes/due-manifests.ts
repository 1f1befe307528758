/**
 * Records in the cluster that a sync of Talos' manifests is pending. Once the nodes have their new configs, a later run could not otherwise
 * know that the objects are outdated.
 */
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { getRecord, putRecord, RECORDS, removeRecord } from './records.ts';

export async function areManifestsDue(objects: ObjectServer, options: KubernetesCallOptions): Promise<boolean> {
  return (await getRecord(objects, RECORDS.manifestsDue, options)) !== undefined;
}

export function noteManifestsDue(objects: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  return putRecord(objects, RECORDS.manifestsDue, {}, options);
}

export function noteManifestsSynced(objects: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  return removeRecord(objects, RECORDS.manifestsDue, options);
}
