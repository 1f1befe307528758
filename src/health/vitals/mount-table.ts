/** Picks the volumes out of a node's mounts. Pure. */
import type { Mount } from '../../talos-api/port-node.ts';
import type { VolumeMount } from './vitals.ts';

const POD_VOLUME = /^\/var\/lib\/kubelet\/pods\/([^/]+)\/volumes\/kubernetes\.io~[^/]+\/([^/]+)(?:\/mount)?$/;

/** True for EPHEMERAL and the user volumes, the node's own file systems that can fill up. */
export function isDataMount(path: string): boolean {
  return /^\/var(\/mnt\/[^/]+)?$/.test(path);
}

/** The server of an NFS, CephFS or SMB mount. Undefined for a block device. */
export function serverOf(source: string): string | undefined {
  const [, smb, nfs] = /^(?:\/\/([^/]+)\/|\[?([^/]+?)\]?:\/)/.exec(source) ?? [];

  return smb ?? nfs;
}

/** Talos' call has the sizes, and leaves out the options. */
export function measuredVolumes(mounts: readonly Mount[]): readonly VolumeMount[] {
  return mounts.flatMap(({ filesystem, mountedOn, sizeBytes, availableBytes }) => {
    const volume = volumeAt(filesystem, mountedOn);

    return volume === undefined ? [] : { ...volume, sizeBytes, availableBytes };
  });
}

/**
 * Parses /proc/self/mountinfo. A mount that was asked to be read-only has `ro` in its own options. After an error, only the options of
 * the file system have it, or `emergency_ro` since Linux 6.15.
 */
export function parseMountInfo(text: string): readonly VolumeMount[] {
  return text.split('\n').flatMap((line) => {
    const [ofMount = '', ofFileSystem = ''] = line.split(' - ');
    const [path = '', options = ''] = ofMount.split(' ').slice(4);
    const [, source = '', superOptions = ''] = ofFileSystem.split(' ');
    const volume = volumeAt(source, path);
    if (volume === undefined) return [];

    const isForced = /^rw\b/.test(options) && /(^|,)(ro|emergency_ro|shutdown)(,|$)/.test(superOptions);

    return isForced ? { ...volume, isForcedReadOnly: true } : volume;
  });
}

/** Leaves out what lives in memory or in a FUSE daemon, such as Secrets and object stores. */
function volumeAt(source: string, path: string): VolumeMount | undefined {
  if (isDataMount(path)) return { source, path };

  const [, podUid, volume] = POD_VOLUME.exec(path) ?? [];
  const isStorage = (source.startsWith('/dev/') && source !== '/dev/fuse') || serverOf(source) !== undefined;
  if (podUid === undefined || volume === undefined || !isStorage) return undefined;

  return { source, path, of: { podUid, volume } };
}
