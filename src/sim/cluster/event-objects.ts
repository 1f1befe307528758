/**
 * Kubelet events about full disks, with the real message texts (kubernetes/kubernetes pkg/kubelet: eviction_manager.go, image_gc_manager.go,
 * events).
 */
import { imageSpace } from '../machine/image-space.ts';
import { seededUuid } from '../seeded.ts';
import type { KubernetesNode } from './kubernetes.ts';
import { isUnderPressure, timeText, type ClusterSnapshot, type KubernetesObject } from './objects.ts';

export function eventObjects(snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  return Object.values(snapshot.cluster.kubernetes.nodes).flatMap((node) => eventsOf(node, snapshot));
}

function eventsOf(node: KubernetesNode, snapshot: ClusterSnapshot): readonly KubernetesObject[] {
  const machine = snapshot.world.machines[node.machine];
  const load = machine?.imageLoad;
  if (machine === undefined || load === undefined) return [];

  const hasDiskPressure = isUnderPressure(node, snapshot);
  const { sizeBytes, usedBytes } = imageSpace(machine);
  const used = `${Math.round((usedBytes / sizeBytes) * 100)}% of ${(sizeBytes / 2 ** 30).toFixed(1)} GiB used`;
  const about = { kind: 'Node', name: node.name };
  const event = eventMaker(snapshot, node, load.since);

  return [
    ...(load.pulling === undefined
      ? []
      : [
          // The image is pulled again after each eviction.
          event({
            about: { kind: 'Pod', name: 'workload', namespace: 'default' },
            reason: 'Pulling',
            message: `Pulling image "${load.pulling.image}"`,
            count: hasDiskPressure ? 3 : 1,
          }),
        ]),
    ...(hasDiskPressure
      ? [
          event({
            about,
            reason: 'NodeHasDiskPressure',
            message: `Node ${node.name} status is now: NodeHasDiskPressure`,
          }),
          event({
            about,
            reason: 'EvictionThresholdMet',
            message: 'Attempting to reclaim ephemeral-storage',
            count: 3,
          }),
          event({
            about,
            reason: 'FreeDiskSpaceFailed',
            message: `Insufficient free disk space on the node's image filesystem (${used}). Failed to free sufficient space by deleting unused images (freed 0 bytes). Investigate disk usage, as it could be used by active images, logs, volumes, or other data.`,
          }),
        ]
      : []),
  ];
}

interface EventText {
  readonly about: { readonly kind: string; readonly name: string; readonly namespace?: string };
  readonly reason: string;
  readonly message: string;
  readonly count?: number;
}

function eventMaker(
  snapshot: ClusterSnapshot,
  node: KubernetesNode,
  since: number,
): (event: EventText) => KubernetesObject {
  return ({ about, reason, message, count = 1 }) => ({
    apiVersion: 'v1',
    kind: 'Event',
    metadata: {
      name: `${about.name}.${seededUuid(snapshot.world.seed, `event/${node.name}/${reason}`).slice(0, 8)}`,
      namespace: about.namespace ?? 'default',
    },
    involvedObject: about,
    reason,
    message,
    type: reason === 'Pulling' || reason === 'NodeHasDiskPressure' ? 'Normal' : 'Warning',
    source: { component: 'kubelet', host: node.name },
    firstTimestamp: timeText(since),
    lastTimestamp: timeText(snapshot.now),
    count,
  });
}
