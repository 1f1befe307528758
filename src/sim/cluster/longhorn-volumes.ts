/**
 * Longhorn's volumes and replicas. Only a running engine fails and rebuilds replicas, so those of a detached volume keep `healthyAt` on a wiped
 * disk (longhorn-manager v1.12.0, controller/volume_controller.go). A rebuild takes no time here.
 */
import { flagAt, listAt, numberAt, textAt, treeAt } from '../machine/tree.ts';
import { storedObjects } from './manifests.ts';
import { timeText, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

export const LONGHORN_API = 'longhorn.io/v1beta2';

export function longhornObjects(snapshot: ClusterSnapshot, kind: string): readonly KubernetesObject[] {
  return storedObjects(snapshot, kind).filter(({ apiVersion }) => apiVersion === LONGHORN_API);
}

export function replicasOn(snapshot: ClusterSnapshot, node: string, path?: string): readonly KubernetesObject[] {
  return longhornObjects(snapshot, 'Replica').filter(
    (replica) => specOf(replica, 'nodeID') === node && (path === undefined || specOf(replica, 'diskPath') === path),
  );
}

/** The volumes and replicas to store. A volume without `numberOfReplicas` stays as a client wrote it. */
export function reconciledVolumes(
  snapshot: ClusterSnapshot,
  nodes: readonly KubernetesObject[],
): readonly KubernetesObject[] {
  const disks = nodes.flatMap(readyDisks);
  const now = timeText(snapshot.now);

  return longhornObjects(snapshot, 'Volume').flatMap((volume) => {
    const { name, namespace = 'default' } = volume.metadata;
    const wanted = numberAt(volume, 'spec', 'numberOfReplicas');
    const own = longhornObjects(snapshot, 'Replica').filter((replica) => specOf(replica, 'volumeName') === name);
    const isAttached = textAt(volume, 'status', 'state') === 'attached';
    const isNew = textAt(volume, 'status', 'robustness') === undefined;
    if (wanted === undefined || !(isNew || isAttached || specOf(volume, 'offlineRebuilding') === 'enabled')) return [];

    const sound = own.filter(
      (replica) =>
        !specOf(replica, 'failedAt') && disks.some(({ place }) => place.diskID === specOf(replica, 'diskID')),
    );
    const failed = own
      .filter((replica) => !sound.includes(replica) && !specOf(replica, 'failedAt'))
      .map((replica) => ({ ...replica, spec: { ...treeAt(replica, 'spec'), failedAt: now } }));
    const free = disks.filter(
      ({ isOpen, place }) => isOpen && !sound.some((replica) => specOf(replica, 'nodeID') === place.nodeID),
    );
    const built = [...new Map(free.map(({ place }) => [place.nodeID, place])).values()]
      .slice(0, isNew || sound.length > 0 ? Math.max(0, wanted - sound.length) : 0)
      .map((place) => ({
        apiVersion: LONGHORN_API,
        kind: 'Replica',
        metadata: { name: `${name}-r-${place.diskID.slice(0, 8)}`, namespace, uid: `${name}-${place.diskID}` },
        spec: { ...place, volumeName: name, healthyAt: now, desireState: isAttached ? 'running' : 'stopped' },
      }));
    const count = sound.length + built.length;
    const inUse = count < wanted ? 'degraded' : 'healthy';
    const robustness = count === 0 ? 'faulted' : isAttached ? inUse : 'unknown';

    return [{ ...volume, status: { ...treeAt(volume, 'status'), robustness } }, ...failed, ...built];
  });
}

function readyDisks(node: KubernetesObject) {
  return Object.entries(treeAt(node, 'status', 'diskStatus'))
    .filter(([, status]) => listAt(status, 'conditions').every((one) => textAt(one, 'status') === 'True'))
    .map(([id, status]) => ({
      isOpen:
        flagAt(node, 'spec', 'allowScheduling') === true &&
        flagAt(node, 'spec', 'disks', id, 'allowScheduling') === true,
      place: {
        nodeID: node.metadata.name,
        diskID: textAt(status, 'diskUUID') ?? '',
        diskPath: textAt(status, 'diskPath'),
      },
    }));
}

function specOf(object: KubernetesObject, key: string): string | undefined {
  return textAt(object, 'spec', key);
}
