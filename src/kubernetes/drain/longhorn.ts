/** The replica locations of Longhorn volumes (longhorn/longhorn-manager k8s/pkg/apis/longhorn/v1beta2: Volume, Replica). */
import { map, text } from '../objects.ts';
import type { LiveObject } from '../port.ts';

export interface ReplicatedVolume {
  /** The volume's name, with its claim if it has one. */
  readonly name: string;
  /** The replicas that hold a complete copy. */
  readonly replicas: readonly { readonly node: string; readonly path: string }[];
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
        .map((spec) => ({ node: text(spec, 'nodeID') ?? '', path: text(spec, 'diskPath') ?? '' })),
    };
  });
}
