/** The replica locations of Longhorn volumes (longhorn/longhorn-manager k8s/pkg/apis/longhorn/v1beta2: Volume, Replica, Node). */
import { cleanPath } from './pods.ts';
import type { Fields } from '../../base/record.ts';
import { map, number, objects, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

/** A disk of Longhorn: a folder or device on a node. */
export interface ReplicaPlace {
  readonly node: string;
  readonly path: string;
}

export interface LonghornDisk extends ReplicaPlace {
  readonly name: string;
  readonly namespace: string;
  readonly uuid: string;
  readonly spec: Fields;
  /** Longhorn's own words, if the disk is not Ready. */
  readonly notReady?: { readonly reason: string; readonly message: string };
  /** Longhorn's own words, if the disk has no room for another replica. */
  readonly whyFull?: string;
  /** The Kubernetes Node was deleted. */
  readonly isNodeGone: boolean;
  /** The names of its Replica objects, complete or not, and of their volumes. */
  readonly replicas: readonly { readonly name: string; readonly volume: string }[];
}

interface Replica extends ReplicaPlace {
  /** A process of Longhorn has the replica's files open. */
  readonly isRunning?: boolean;
  /** Its disk is not Ready, or is no longer the one that it was written to. Longhorn may still call it healthy. */
  readonly isInDoubt?: boolean;
}

export interface ReplicatedVolume {
  /** The volume's name, with its claim if it has one. */
  readonly name: string;
  /** The name of its object. */
  readonly id?: string;
  /** It is detached, and does not ask for a rebuild in that state. */
  readonly isIdle?: boolean;
  /** The number of replicas that it should have. */
  readonly wanted?: number;
  /** The replicas that hold a complete copy. */
  readonly replicas: readonly Replica[];
}

export interface Longhorn {
  readonly disks: readonly LonghornDisk[];
  readonly volumes: readonly ReplicatedVolume[];
}

export function replicatedVolumes(
  volumes: readonly LiveObject[],
  replicas: readonly LiveObject[],
  disks: readonly LonghornDisk[],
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
      id: name,
      wanted: number(map(volume, 'spec'), 'numberOfReplicas'),
      isIdle:
        text(map(volume, 'status'), 'state') !== 'attached' &&
        text(map(volume, 'spec'), 'offlineRebuilding') !== 'enabled',
      replicas: complete
        .filter((spec) => text(spec, 'volumeName') === name)
        .map((spec) => ({
          node: text(spec, 'nodeID') ?? '',
          path: cleanPath(text(spec, 'diskPath') ?? ''),
          isRunning: spec['desireState'] === 'running',
          isInDoubt: isInDoubt(spec, disks),
        })),
    };
  });
}

function isInDoubt(replica: Fields, disks: readonly LonghornDisk[]): boolean {
  const disk = disks.find((one) => liesOn(replica, one));
  return disk === undefined ? Boolean(replica['diskID']) : disk.notReady !== undefined || disk.isNodeGone;
}

function liesOn(replica: Fields, { node, path, uuid }: Pick<LonghornDisk, 'node' | 'path' | 'uuid'>): boolean {
  if (replica['nodeID'] !== node) return false;
  return replica['diskID'] ? replica['diskID'] === uuid : cleanPath(text(replica, 'diskPath') ?? '') === path;
}

/** `nodes` are Longhorn's own Node objects. */
export function longhornDisks(nodes: readonly LiveObject[], replicas: readonly LiveObject[]): readonly LonghornDisk[] {
  return nodes.flatMap((object) => {
    const { name: node, namespace = 'longhorn-system' } = object.metadata;
    const specs = map(map(object, 'spec'), 'disks');
    const status = map(object, 'status');
    const isNodeGone = whyNotReady(status)?.reason === 'KubernetesNodeGone';

    return Object.keys(specs).map((name) => {
      const spec = map(specs, name);
      const own = map(map(status, 'diskStatus'), name);
      const place = { node, path: cleanPath(text(spec, 'path') ?? ''), uuid: text(own, 'diskUUID') ?? '' };
      const notReady = whyNotReady(own);
      const held = replicas
        .filter((replica) => liesOn(map(replica, 'spec'), place))
        .map((replica) => ({ name: replica.metadata.name, volume: text(map(replica, 'spec'), 'volumeName') ?? '' }));
      const state = { isNodeGone, notReady, whyFull: whyFull(own) };

      return { ...place, name, namespace, spec, replicas: held, ...state };
    });
  });
}

function whyNotReady(status: Fields): LonghornDisk['notReady'] {
  const ready = objects(status['conditions']).find(({ type }) => type === 'Ready') ?? {};
  if (ready['status'] === 'True') return undefined;
  const reason = text(ready, 'reason') ?? '';
  return { reason, message: text(ready, 'message')?.trim() || reason || 'it has no status yet' };
}

function whyFull(status: Fields): string | undefined {
  const full = objects(status['conditions']).find(
    ({ type, status: state, reason }) => type === 'Schedulable' && state === 'False' && reason === 'DiskPressure',
  );
  return full && (text(full, 'message')?.trim() || 'DiskPressure');
}

/** The disk itself is wiped or unreadable. One that is not Ready only because of its node may hold sound data. */
export function isBroken({ notReady }: LonghornDisk): boolean {
  return notReady?.reason === 'DiskFilesystemChanged' || notReady?.reason === 'NoDiskInfo';
}

type IsAt = (place: ReplicaPlace) => boolean;

/** The volumes that lose a replica, and keep none on a Ready disk. Earlier wipes have taken those that are `gone`. */
export function losingLastReplica(
  volumes: readonly ReplicatedVolume[],
  isLost: IsAt,
  gone: readonly IsAt[] = [],
): readonly ReplicatedVolume[] {
  return volumes.filter(({ replicas }) => {
    const left = replicas.filter((replica) => !gone.some((isGone) => isGone(replica)));
    return left.some(isLost) && left.every((replica) => isLost(replica) || replica.isInDoubt === true);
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
    .map(({ node, path }) => ({ node, path: cleanPath(path) }))
    .filter(({ path }) => path !== '');

  return [...new Map(places.map((place) => [`${place.node} ${place.path}`, place])).values()];
}
