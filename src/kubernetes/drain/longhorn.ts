/** The replica locations of Longhorn volumes . */
import { cleanPath } from './pods.ts';
import type { Fields } from '../../base/record.ts';
import type { ObjectCondition } from '../kinds/fields.ts';
import type { LonghornObjects } from '../kinds/replicated-storage.ts';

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

export function longhornOf(objects: LonghornObjects): Longhorn {
  const disks = longhornDisks(objects);

  return { disks, volumes: replicatedVolumes(objects, disks) };
}

function replicatedVolumes(
  { volumes, replicas }: LonghornObjects,
  disks: readonly LonghornDisk[],
): readonly ReplicatedVolume[] {
  // A replica that is still rebuilding has no `healthyAt`.
  const complete = replicas
    .map(({ spec }) => spec)
    .filter(({ healthyAt, failedAt }) => healthyAt !== '' && failedAt === '');

  return volumes.map(({ metadata: { name }, spec, status }) => {
    const { namespace, pvcName } = status.kubernetesStatus;

    return {
      name: pvcName === '' ? name : `${name} (PVC ${namespace}/${pvcName})`,
      id: name,
      wanted: spec.numberOfReplicas,
      isIdle: status.state !== 'attached' && spec.offlineRebuilding !== 'enabled',
      replicas: complete
        .filter(({ volumeName }) => volumeName === name)
        .map((replica) => ({
          node: replica.nodeID,
          path: cleanPath(replica.diskPath),
          isRunning: replica.desireState === 'running',
          isInDoubt: isInDoubt(replica, disks),
        })),
    };
  });
}

type ReplicaSpec = LonghornObjects['replicas'][number]['spec'];

function isInDoubt(replica: ReplicaSpec, disks: readonly LonghornDisk[]): boolean {
  const disk = disks.find((one) => liesOn(replica, one));
  return disk === undefined ? replica.diskID !== '' : disk.notReady !== undefined || disk.isNodeGone;
}

function liesOn(
  { nodeID, diskID, diskPath }: ReplicaSpec,
  { node, path, uuid }: Pick<LonghornDisk, 'node' | 'path' | 'uuid'>,
): boolean {
  return nodeID === node && (diskID === '' ? cleanPath(diskPath) === path : diskID === uuid);
}

function longhornDisks({ nodes, replicas }: LonghornObjects): readonly LonghornDisk[] {
  return nodes.flatMap(({ metadata: { name: node, namespace = 'longhorn-system' }, spec: { disks }, status }) => {
    const isNodeGone = whyNotReady(status.conditions)?.reason === 'KubernetesNodeGone';

    return Object.entries(disks).map(([name, spec]) => {
      const { diskUUID: uuid = '', conditions = [] } = status.diskStatus[name] ?? {};
      const place = { node, path: cleanPath(spec.path ?? ''), uuid };
      const held = replicas
        .filter((replica) => liesOn(replica.spec, place))
        .map((replica) => ({ name: replica.metadata.name, volume: replica.spec.volumeName }));
      const state = { isNodeGone, notReady: whyNotReady(conditions), whyFull: whyFull(conditions) };

      return { ...place, name, namespace, spec, replicas: held, ...state };
    });
  });
}

function whyNotReady(conditions: readonly ObjectCondition[]): LonghornDisk['notReady'] {
  const { status, reason = '', message = '' } = conditions.find(({ type }) => type === 'Ready') ?? {};

  return status === 'True' ? undefined : { reason, message: message.trim() || reason || 'it has no status yet' };
}

function whyFull(conditions: readonly ObjectCondition[]): string | undefined {
  const full = conditions.find(
    ({ type, status, reason }) => type === 'Schedulable' && status === 'False' && reason === 'DiskPressure',
  );
  return full && (full.message.trim() || 'DiskPressure');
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

/** The disks that have replicas, or may get one before a wipe. */
export function replicaPlaces({ disks, volumes }: Longhorn): readonly ReplicaPlace[] {
  const open = disks.filter(({ spec }) => spec['allowScheduling'] !== false);
  const places = [...open, ...volumes.flatMap(({ replicas }) => replicas)]
    .map(({ node, path }) => ({ node, path }))
    .filter(({ path }) => path !== '');

  return [...new Map(places.map((place) => [`${place.node} ${place.path}`, place])).values()];
}
