import { placementOf, hasActiveWorkload } from '../../object-facts.ts';
import { podBridgeAddress, podBridgeMismatch } from '../../pod-bridge.ts';
import { defineRule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import { cure } from '../../remedy.ts';

export const podRangeChanged = defineRule({
  id: 'pod-range-changed',
  component: 'cni',
  reads: ['node-state', 'objects', 'system-workloads'],
  needs: ['placements', 'workloads'],
  normalDuring: ['run'],
  title: "The node's pod bridge is not in its pod range",
  why: "A Node that is deleted and registers again gets a new range. flannel's bridge keeps the old one until a reboot, and new pods get no network.",
  remedy: ['Run ', cure('ichor reboot NODE'), '.'],
  texts: { other: ['already has an IP address different from'] },
  find: onNodes((node, evidence) => {
    const mismatch = podBridgeMismatch(podBridgeAddress(node.addresses ?? []), placementOf(node, evidence)?.podRanges);
    return mismatch !== undefined && hasActiveWorkload(evidence, 'kube-flannel') && { evidence: [mismatch] };
  }),
});
