/** Matches the paths and devices in which pods keep data to Talos' volumes and disks. */
import { mountPathOf } from '../../../images/disks/volume-documents.ts';
import type { ReplicaPlace } from '../../../kubernetes/drain/longhorn.ts';
import { nodeObjectName } from '../../../observe/facts/kubernetes-nodes.ts';
import {
  nodeIn,
  valueOf,
  type NodeFacts,
  type Observation,
  type ObservedVolume,
} from '../../../observe/facts/observation.ts';
import { traitsOf } from './step-kind.ts';
import type { Step } from './step.ts';

type ReplicaMatcher = (replica: ReplicaPlace) => boolean;

export function wipedReplicaMatcher(step: Step, observation: Observation): ReplicaMatcher {
  const node = nodeObjectName(step.node ?? '', observation);
  const isWiped = wipedPathMatcher(step, nodeIn(observation, step.node ?? '')?.facts);
  return (replica) => replica.node === node && isWiped(replica.path);
}

/** Returns a predicate that is true if the step wipes a given directory or device on the node. */
export function wipedPathMatcher(step: Step, facts: NodeFacts | undefined): (path: string) => boolean {
  const { wipes, erasesEphemeral } = traitsOf(step);
  return pathMatcher(
    { volumes: erasesEphemeral ? ['EPHEMERAL'] : (wipes?.volumes ?? []), disks: wipes?.disks ?? [] },
    facts,
  );
}

export function pathMatcher(
  { volumes: ids, disks }: Readonly<Record<'volumes' | 'disks', readonly string[]>>,
  facts: NodeFacts | undefined,
): (path: string) => boolean {
  const volumes = (facts && valueOf(facts.volumes)) ?? [];
  const devices = ((facts && valueOf(facts.disks)) ?? [])
    .filter(({ devPath }) => disks.includes(devPath))
    .flatMap(({ devPath, symlinks = [] }) => [devPath, ...symlinks]);

  // A directory is lost both by its own id and with EPHEMERAL, and an external volume has no disk.
  const mounts = volumes
    .filter(({ id, phase }) => ids.includes(id) && phase === 'ready')
    .map(({ id }) => isBelowMountOf(id));

  return (path) => {
    if (mounts.some((isBelow) => isBelow(path))) return true;

    // The device may be the disk, or a partition of it: sdb1, nvme0n1p1, …-part1.
    const isOn = (device: string): boolean =>
      path.startsWith(device) &&
      (/\d$/.test(device) ? /^((p|-part)\d+)?$/ : /^((-part)?\d+)?$/).test(path.slice(device.length));
    const volume = volumeAt(path, volumes);

    // Where the node has not reported its volumes, any folder may be on EPHEMERAL.
    if (volume === undefined && !path.startsWith('/dev/')) return ids.includes('EPHEMERAL');

    return (
      devices.some(isOn) || (volume !== undefined && (ids.includes(volume.id) || disks.includes(volume.disk ?? '')))
    );
  };
}

/** Returns the volume with the closest mount point above `path`. Other writable paths, such as /opt, are overlays on EPHEMERAL. */
export function volumeAt(path: string, volumes: readonly ObservedVolume[]): ObservedVolume | undefined {
  if (path.startsWith('/dev/'))
    return volumes.find(({ id, location }) => path === location || path === `/dev/disk/by-partlabel/${id}`);

  const [nearest] = volumes
    .filter(
      ({ type, disk, mountedAt }) =>
        type !== 'directory' && disk !== undefined && mountedAt !== undefined && `${path}/`.startsWith(`${mountedAt}/`),
    )
    .toSorted((one, other) => (other.mountedAt?.length ?? 0) - (one.mountedAt?.length ?? 0));

  return nearest ?? volumes.find(({ id }) => id === 'EPHEMERAL');
}

/** Holds whether or not the volume is mounted. */
export function isBelowMountOf(id: string): (path: string) => boolean {
  const mount = mountPathOf(id);
  return (path) => mount !== undefined && `${path}/`.startsWith(`${mount}/`);
}
