/** Lists a cluster's PersistentVolumes with their identifiers in the storage backend. */
import { isPinned } from './drain/load.ts';
import { map, text } from './objects.ts';
import type { KubernetesCallOptions, LiveObject, ObjectServer } from './port.ts';

export interface PersistentVolume {
  /** The claim's NAMESPACE/NAME, or the volume's name if it is unclaimed. */
  readonly claim: string;
  /** The CSI driver, or the kind of an older source: `nfs`. */
  readonly driver: string;
  readonly handle: string;
  /** True if the data is on a single node. */
  readonly isLocal: boolean;
}

export async function listPersistentVolumes(
  objects: ObjectServer,
  options: KubernetesCallOptions,
): Promise<readonly PersistentVolume[]> {
  return (await objects.list({ apiVersion: 'v1', plural: 'persistentvolumes' }, options)).map(volumeOf);
}

export function volumeOf(volume: LiveObject): PersistentVolume {
  const spec = map(volume, 'spec');
  const claim = map(spec, 'claimRef');
  const csi = map(spec, 'csi');
  const nfs = map(spec, 'nfs');
  const iscsi = map(spec, 'iscsi');
  const { name } = volume.metadata;
  const share = text(nfs, 'server') && `${text(nfs, 'server')}:${text(nfs, 'path')}`;

  return {
    claim: text(claim, 'name') === undefined ? name : `${text(claim, 'namespace')}/${text(claim, 'name')}`,
    driver: text(csi, 'driver') ?? ['nfs', 'iscsi', 'fc'].find((kind) => kind in spec) ?? 'unknown',
    handle: text(csi, 'volumeHandle') ?? share ?? text(iscsi, 'iqn') ?? name,
    isLocal: isPinned(volume) || 'hostPath' in spec || 'local' in spec,
  };
}
