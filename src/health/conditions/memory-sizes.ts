/** Every machine has the minimum memory that Talos requires. A container reports its host's memory, so that number is meaningless. */
import { MEMORY_MIN_BYTES } from '../../catalog/disks.ts';
import { skipped, type HealthCheck } from '../check.ts';
import { checkEveryNode } from '../every-node.ts';

const MIB = 2 ** 20;

export const memorySizes: HealthCheck = {
  name: 'memory-sizes',
  title: 'all nodes have enough memory',
  stage: 'talos-api',
  async check(input) {
    const nodes = input.nodes.filter((node) => node.spec.platform !== 'container');
    if (nodes.length === 0) return skipped('all nodes are containers');
    return checkEveryNode(input, nodes, async (node) => {
      const { totalBytes } = await node.session.memory({ signal: input.signal });
      const needed = Number(MEMORY_MIN_BYTES[node.spec.role]);
      return totalBytes >= needed
        ? undefined
        : `${Math.round(totalBytes / MIB)} MiB of memory; a ${node.spec.role} needs ${needed / MIB} MiB`;
    });
  },
};
