/** No Node is cordoned. A run does not wait for a Node that the user has cordoned. */
import { counted, plural } from '../../base/plural.ts';
import { isCordonedByUser } from '../../kubernetes/drain/cordon.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { failed, succeeded, waiting, type HealthCheck } from '../check.ts';

export const nodesSchedulable: HealthCheck = {
  name: 'nodes-schedulable',
  title: 'all nodes are schedulable',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const nodes = await session.nodes({ signal: input.signal });
      const cordoned = nodes.filter((node) => node.unschedulable).map((node) => node.name);
      if (cordoned.length === 0) return succeeded(counted(nodes.length, 'node'));

      const isIntended =
        input.isThorough !== true && nodes.every((node) => !node.unschedulable || isCordonedByUser(node));
      const message = `${cordoned.join(', ')} ${plural(cordoned.length, 'is', 'are')} cordoned`;

      return (isIntended ? waiting : failed)(message, cordoned);
    }),
};
