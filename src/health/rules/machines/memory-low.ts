import { binarySize } from '../../../base/byte-size.ts';
import { MEMORY_HINT, memoryShortage } from '../../../catalog/memory.ts';
import type { Detection, Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';
import type { RuleEvidence } from '../../needs.ts';

const nearlyFull = onNodes(
  ({ memory }) =>
    memory !== undefined &&
    memory.availableBytes < memory.totalBytes * 0.05 && {
      evidence: [`${binarySize(memory.availableBytes)} of ${binarySize(memory.totalBytes)} are available`],
    },
);

export const memoryLow: Rule = {
  id: 'memory-low',
  component: 'machine',
  severity: 'warning',
  reads: ['node-state'],
  title: 'The node has almost no free memory',
  why: 'The kubelet evicts pods, and then processes are killed. A VM with ballooning loses memory that Talos expects to have.',
  remedy: 'Give the node more memory, or move workloads away. Switch ballooning off for a VM.',
  texts: { talos: ['memory size is less than recommended'] },
  find(evidence, matches) {
    const small = belowMinimum(evidence);
    const full = nearlyFull(evidence, matches).filter(({ node }) => !small.some((one) => one.node === node));
    return [...small, ...full];
  },
};

/** Follows the health check, which leaves containers out. A small node may work, so this explains no other fault. */
function belowMinimum({ conditions, nodes }: RuleEvidence): readonly Detection[] {
  const failing = conditions.find(({ name, state }) => name === 'memory-sizes' && state === 'failed')?.nodes ?? [];

  return nodes.flatMap(({ name, isControlPlane, memory }): readonly Detection[] => {
    const shortage = memoryShortage(isControlPlane ? 'controlplane' : 'worker', memory?.totalBytes);
    if (shortage === undefined || !failing.includes(name)) return [];

    const message = 'The node has less memory than Talos needs';
    return [
      { node: name, severity: 'error', message, evidence: [shortage], remedy: MEMORY_HINT, produces: ['check-fails'] },
    ];
  });
}
