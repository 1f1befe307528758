import { placementOf, hasActiveWorkload, isFaultTaint, STARTING_MS } from '../../object-facts.ts';
import { confinedTo, namesOf, onNodes } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';

export const nodeTakesNoPods = defineRule({
  id: 'node-takes-no-pods',
  component: 'node',
  follows: ['machine', 'disk', 'controllers', 'cni'],
  reads: ['objects', 'system-workloads'],
  needs: ['placements', 'nodeObjects', 'workloads'],
  uses: ['pods'],
  normalDuring: ['boot', 'run'],
  title: 'The Node is Ready, but cannot accept new pods',
  why: 'The node is short of memory or process ids, has reached `maxPods`, has no pod range, or waits for a cloud controller or a CNI.',
  settings: [
    ...kubeletConfig('maxPods', 'podsPerCore', 'evictionHard', 'evictionSoft', 'systemReserved', 'kubeReserved'),
    ...kubeletArgs('max-pods', 'eviction-hard', 'system-reserved', 'kube-reserved', 'cloud-provider'),
    'cluster.externalCloudProvider.enabled',
  ],
  remedy: [
    inspect('kubectl describe node NODE'),
    " shows its conditions, taints and pods. Remove a stray taint, or correct the kubelet's `maxPods`, reserved resources and eviction thresholds.",
  ],
  find: onNodes((node, evidence) => {
    const placement = placementOf(node, evidence);
    if (placement === undefined || node.facts.kubernetesNode?.ready !== true) return false;

    const { conditions = [], allocatable = {} } =
      evidence.nodeObjects.find(({ name }) => name === placement.node) ?? {};
    const faults = [
      ...conditions.flatMap(({ type, status, message }) =>
        /^(MemoryPressure|PIDPressure|NetworkUnavailable)$/.test(type) && status === 'True'
          ? `${type}: ${message}`
          : [],
      ),
      ...placement.taints.flatMap((key) => (isFaultTaint(key) ? `it has the taint ${key}` : [])),
      ...(hasActiveWorkload(evidence, 'kube-flannel') && placement.podRanges.length === 0
        ? ['it has no podCIDR, so the pod subnet may be used up']
        : []),
    ];
    if (faults.length > 0) return placement.ageMs > STARTING_MS && { evidence: faults };

    const waiting = evidence.pods.filter(
      ({ reason, messages }) => reason === 'Unschedulable' && messages.some((text) => text.includes('Too many pods')),
    );

    return (
      placement.pods >= Number(allocatable['pods']) && {
        ...confinedTo(namesOf(waiting)),
        severity: waiting.length > 0 ? 'error' : 'warning',
        evidence: [`it has ${placement.pods} pods, and allows ${allocatable['pods']}`],
      }
    );
  }),
});
