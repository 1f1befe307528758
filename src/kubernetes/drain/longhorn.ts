/** The replica locations of Longhorn volumes (longhorn/longhorn-manager k8s/pkg/apis/longhorn/v1beta2: Volume, Replica, Node). */
import { map, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

/** A disk of Longhorn: a folder or device on a node. */
export interface ReplicaPlace {
  readonly node: string;
  readonly path: string;
}

interface Replica extends ReplicaPlace {
  /** A process of Longhorn has the replica's files open. */
  readonly isRunning?: boolean;
}

export interface ReplicatedVolume {
  /** The volume's name, with its claim if it has one. */
  readonly name: string;
  /** The replicas that hold a complete copy. */
  readonly replicas: readonly Replica[];
}

export function replicatedVolumes(
  volumes: readonly LiveObject[],
  replicas: readonly LiveObject[],
): readonly ReplicatedVolume[] {
  // A replica that is still rebuilding has no `healthyAt`.
  const complete = replicas
    .map((replica) => map(replica, 'spec'))
    .filter((spec) => (text(spec, 'healthyAt') ?? '') !== '' && (text(spec, 'failedAt') ?? '') === '');
  return volumes.map((volume) => {
    const { name } = volume.metadata;
    const user = map(map(volume, 'status'), 'kubernetesStatus');
    const claim = text(user, 'pvcName') ?? '';
    return {
      name: claim === '' ? name : `${name} (claim ${text(user, 'namespace') ?? ''}/${claim})`,
      replicas: complete
        .filter((spec) => text(spec, 'volumeName') === name)
        .map((spec) => ({
          node: text(spec, 'nodeID') ?? '',
          path: text(spec, 'diskPath') ?? '',
          isRunning: spec['desireState'] === 'running',
        })),
    };
  });
}

/** The disks that have replicas, or may get one before a wipe. `nodes` are Longhorn's own Node objects. */
export function replicaPlaces(
  nodes: readonly LiveObject[],
  volumes: readonly ReplicatedVolume[],
): readonly ReplicaPlace[] {
  const open = nodes.flatMap((node) => {
    const disks = map(map(node, 'spec'), 'disks');
    return Object.keys(disks)
      .map((name) => map(disks, name))
      .filter((disk) => disk['allowScheduling'] !== false)
      .map((disk) => ({ node: node.metadata.name, path: text(disk, 'path') ?? '' }));
  });
  const places = [...open, ...volumes.flatMap(({ replicas }) => replicas)]
    .map(({ node, path }) => ({ node, path: path.replace(/\/+$/, '') }))
    .filter(({ path }) => path !== '');
  return [...new Map(places.map((place) => [`${place.node} ${place.path}`, place])).values()];
}
