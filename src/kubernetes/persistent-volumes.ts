/** Lists a cluster's PersistentVolumes with their identifiers in the storage backend. */
import { localClaim } from './drain/load.ts';
import type { KubernetesCallOptions, ObjectServer } from './port.ts';
import { listKind } from './kinds/kind.ts';
import { VOLUMES, claimOfVolume, type VolumeObject } from './kinds/storage.ts';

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
  return (await listKind(objects, VOLUMES, options)).map(volumeOf);
}

export function volumeOf(volume: VolumeObject): PersistentVolume {
  const { metadata, spec } = volume;
  const { csi, nfs, iscsi } = spec;

  return {
    claim: claimOfVolume(volume) ?? metadata.name,
    driver: csi?.driver ?? (['nfs', 'iscsi', 'fc'] as const).find((source) => spec[source] !== undefined) ?? 'unknown',
    handle: csi?.volumeHandle ?? (nfs && `${nfs.server}:${nfs.path}`) ?? iscsi?.iqn ?? metadata.name,
    isLocal: (localClaim(volume) ?? spec.hostPath ?? spec.local) !== undefined,
  };
}
