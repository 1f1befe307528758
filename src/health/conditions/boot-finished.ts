/** Every node is in stage `running`: its boot sequence has ended. Whether its Node is Ready is another condition. */
import type { HealthCheck } from '../check.ts';
import { checkEveryNode } from '../every-node.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';

export const bootFinished: HealthCheck = {
  name: 'boot-finished',
  title: 'all nodes have finished booting',
  stage: 'talos-api',
  check: (input) =>
    checkEveryNode(input, input.nodes, async (node) => {
      const status = await readOne(node.session, machineStatusKind, undefined, { signal: input.signal });
      const stage = status?.stage ?? 'unknown';
      return stage === 'running' ? undefined : `in stage ${stage}`;
    }),
};
