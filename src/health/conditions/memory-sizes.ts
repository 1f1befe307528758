/** Every machine has the minimum memory that Talos requires. A container reports its host's memory, so that number is meaningless. */
import { memoryShortage } from '../../catalog/memory.ts';
import { skipped, type HealthCheck } from '../check.ts';
import { checkEveryNode } from '../every-node.ts';

export const memorySizes: HealthCheck = {
  name: 'memory-sizes',
  title: 'all nodes have enough memory',
  stage: 'talos-api',
  async check(input) {
    const nodes = input.nodes.filter((node) => node.spec.platform !== 'container');
    if (nodes.length === 0) return skipped('all nodes are containers');
    return checkEveryNode(input, nodes, async (node) => {
      const { totalBytes } = await node.session.memory({ signal: input.signal });
      return memoryShortage(node.spec.role, totalBytes);
    });
  },
};
