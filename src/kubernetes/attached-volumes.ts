/** Lists the volumes that Kubernetes has attached to nodes. Such a volume looks like any other disk to the node. */
import { map, text, texts } from './objects.ts';
import { volumeOf } from './persistent-volumes.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';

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
    server.list({ apiVersion: 'v1', plural: 'persistentvolumes' }, options),
    server.list({ apiVersion: 'storage.k8s.io/v1', plural: 'volumeattachments' }, options),
  ]);
  const byName = new Map(volumes.map((volume) => [volume.metadata.name, volumeOf(volume)]));

  return attachments.map((attachment) => {
    const spec = map(attachment, 'spec');
    const node = text(spec, 'nodeName') ?? '';
    const name = text(map(spec, 'source'), 'persistentVolumeName') ?? attachment.metadata.name;
    const { claim = name, handle = '' } = byName.get(name) ?? {};
    const disk = findDisk(node, [handle, ...Object.values(texts(map(attachment, 'status'), 'attachmentMetadata'))]);
    return { node, claim, disk };
  });
}
