/**
 * Notes in the cluster that somebody has asked for Talos' manifests to be brought up to date. Once the nodes have their new configs, nothing else
 * would tell a later run that the objects are still the old ones.
 */
import type { KubernetesCallOptions, ObjectServer } from './port.ts';

const NAME = { namespace: 'kube-system', name: 'ichor-manifests-due' } as const;
const PLACE = { apiVersion: 'v1', plural: 'configmaps', ...NAME } as const;

export async function areManifestsDue(objects: ObjectServer, options: KubernetesCallOptions): Promise<boolean> {
  return (await objects.get(PLACE, options)) !== undefined;
}

export async function noteManifestsDue(objects: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  const note = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { ...NAME } };
  await objects.apply(PLACE, note, { manager: 'ichor', force: true }, options);
}

export async function noteManifestsSynced(objects: ObjectServer, options: KubernetesCallOptions): Promise<void> {
  const note = await objects.get(PLACE, options);
  if (note !== undefined) await objects.remove(PLACE, note.metadata.uid, options);
}
