import { binarySize } from '../../../base/byte-size.ts';
import type { Rule } from '../../rule.ts';
import { onNodes } from '../../search.ts';

export const memoryLow: Rule = {
  id: 'memory-low',
  component: 'machine',
  severity: 'warning',
  reads: ['node-state'],
  title: 'The node has almost no free memory',
  why: 'The kubelet evicts pods, and then processes are killed. A VM with ballooning loses memory that Talos counts on.',
  remedy: 'Give the node more memory, or move workloads away. Switch ballooning off for a VM.',
  texts: { talos: ['memory size is less than recommended'] },
  find: onNodes(
    ({ memory }) =>
      memory !== undefined &&
      memory.availableBytes < memory.totalBytes * 0.05 && {
        evidence: [`${binarySize(memory.availableBytes)} of ${binarySize(memory.totalBytes)} are available`],
      },
  ),
};
