/** Picks the volumes out of a node's mounts. Pure. */
import type { Mount } from '../../talos-api/port-node.ts';
import type { VolumeMount } from './vitals.ts';

const POD_VOLUME = /^\/var\/lib\/kubelet\/pods\/([^/]+)\/volumes\/kubernetes\.io~[^/]+\/([^/]+)(?:\/mount)?$/;
const STAGING = '/var/lib/kubelet/plugins/';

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
  const rows = text.split('\n').map(rowOf);

  // A driver stages a ReadOnlyMany volume read-only, even if the pod's bind mount of it is not.
  const stagedReadOnly = new Set(
    rows.filter(({ path, isWritable }) => path.startsWith(STAGING) && !isWritable).map(({ device }) => device),
  );

  return rows.flatMap(({ device, path, isWritable, source, superOptions }) => {
    const volume = volumeAt(source, path);
    if (volume === undefined) return [];

    const hasFailed = superOptions.includes('emergency_ro') || superOptions.includes('shutdown');
    if (isWritable && hasFailed) return { ...volume, isForcedReadOnly: true };
    if (!superOptions.includes('ro')) return volume;

    return isWritable && !stagedReadOnly.has(device)
      ? { ...volume, isForcedReadOnly: true }
      : { ...volume, isReadOnly: true };
  });
}

function rowOf(line: string) {
  const [ofMount = '', ofFileSystem = ''] = line.split(' - ');
  const [device = '', , path = '', options = ''] = ofMount.split(' ').slice(2);
  const [, source = '', superOptions = ''] = ofFileSystem.split(' ');

  return { device, path, isWritable: /^rw\b/.test(options), source, superOptions: superOptions.split(',') };
}

/** Leaves out what lives in memory or in a FUSE daemon, such as Secrets and object stores. */
function volumeAt(source: string, path: string): VolumeMount | undefined {
  if (isDataMount(path)) return { source, path };

  const [, podUid, volume] = POD_VOLUME.exec(path) ?? [];
  const isStorage = (source.startsWith('/dev/') && source !== '/dev/fuse') || serverOf(source) !== undefined;
  if (podUid === undefined || volume === undefined || !isStorage) return undefined;

  return { source, path, of: { podUid, volume } };
}
