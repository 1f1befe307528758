/** Finds the images without which a CNI gives pods no network. */
import { map, objects, text } from '../kubernetes/objects.ts';
import type { Manifest } from '../kubernetes/port.ts';

/**
 * The images of DaemonSets, and of operators in the host network, for which new agents wait. Leaves out those that Talos cannot pull: they
 * need a pod's own credentials, or are only ever preloaded.
 */
export function agentImagesIn(workloads: readonly Manifest[]): readonly string[] {
  const images = workloads
    .flatMap((workload) => {
      const pod = map(map(map(workload, 'spec'), 'template'), 'spec');
      const isNeeded = workload.kind === 'DaemonSet' || (workload.kind === 'Deployment' && pod['hostNetwork'] === true);
      if (!isNeeded || objects(pod['imagePullSecrets']).length > 0) return [];
      return [...objects(pod['initContainers']), ...objects(pod['containers'])];
    })
    .filter((container) => container['imagePullPolicy'] !== 'Never')
    .flatMap((container) => text(container, 'image') ?? []);
  return [...new Set(images)];
}
