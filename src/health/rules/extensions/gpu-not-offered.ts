import { defineRule } from '../../rule.ts';
import { namesOf, onCluster } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const gpuNotOffered = defineRule({
  id: 'gpu-not-offered',
  component: 'workloads',
  follows: ['extensions', 'node'],
  produces: ['pod-unschedulable', 'health'],
  reads: ['pods'],
  needs: ['nodeObjects', 'pods'],
  title: 'Pods are waiting for a GPU, but no node offers one',
  why: 'The driver is missing on the node, or the device plugin does not run there.',
  remedy: [inspect('ichor status --evidence'), ' checks each step from the extension to the device plugin.'],
  texts: { other: ['Insufficient nvidia.com/gpu', 'Insufficient amd.com/gpu'] },
  find: onCluster(
    ({ nodeObjects, pods, nodes }, matches) =>
      !nodeObjects.some(({ allocatable }) =>
        Object.entries(allocatable).some(([name, count]) => name.endsWith('/gpu') && count !== '0'),
      ) && {
        involves: namesOf(nodes),
        evidence: pods
          .filter(({ messages }) => messages.some(matches))
          .map(({ name }) => `pod ${name} cannot be scheduled`),
      },
  ),
});
