/** The CNI agent is ready. A separate condition reports nodes that are not Ready for lack of a CNI. */
import { networkAgents } from '../../kubernetes/addons/observe.ts';
import { skipped, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { undecidedIfUnreachable } from '../combined-verdict.ts';

export const podNetwork: HealthCheck = {
  name: 'pod-network',
  title: 'the pod network is ready',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async ({ objects }) => {
      const agents = await networkAgents(objects, { signal: input.signal });
      const evidence = agents.map(({ object, why }) => `${object}: ${why ?? 'ready'}`);
      const [first] = agents;
      if (first === undefined) return skipped('no known network plugin is running');
      const trouble = agents.find(({ isReady }) => !isReady);
      if (trouble === undefined)
        return succeeded(`${agents.map(({ product }) => product).join(', ')} is ready`, evidence);
      return (
        undecidedIfUnreachable(input, trouble.unreadyPods ?? 0) ??
        waiting(
          `${trouble.object}: ${trouble.why ?? 'not ready'} (\`kubectl get pods -A -o wide\` shows the affected nodes)`,
          evidence,
        )
      );
    }),
};
