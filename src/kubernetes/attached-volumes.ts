/** Lists the volumes that Kubernetes has attached to nodes. Such a volume looks like any other disk to the node. */
import { volumeOf } from './persistent-volumes.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { listKind } from './kinds/kind.ts';
import { VOLUMES, VOLUME_ATTACHMENTS } from './kinds/storage.ts';

export interface AttachedVolume {
  /** The name of the Node. */
  readonly node: string;
  /** The claim's NAMESPACE/NAME, or the volume's name if it is unclaimed. */
  readonly claim: string;
  /** The disk with the id by which the driver has attached it, if the node has one. */
  readonly disk?: string;
}

/** `findDisk` gets what the driver has recorded of an attachment. That may hold a secret, so it is not kept. */
export async function readAttachedVolumes(
  server: ObjectServer,
  findDisk: (node: string, records: readonly string[]) => string | undefined,
  options: KubernetesCallOptions,
): Promise<readonly AttachedVolume[]> {
  const [volumes, attachments] = await Promise.all([
    listKind(server, VOLUMES, options),
    listKind(server, VOLUME_ATTACHMENTS, options),
  ]);
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volumeOf(volume)]));

  return attachments.map(({ metadata, spec: { nodeName: node, source }, status }) => {
    const name = source.persistentVolumeName ?? metadata.name;
    const { claim = name, handle = '' } = byName.get(name) ?? {};

    return { node, claim, disk: findDisk(node, [handle, ...Object.values(status.attachmentMetadata)]) };
  });
}
