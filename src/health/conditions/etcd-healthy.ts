/** The etcd service runs and reports healthy on every control plane. */
import type { HealthCheck } from '../check.ts';
import { controlPlaneNodes, checkEveryNode } from '../every-node.ts';

/** The answer of a learner to a request that needs a voter: `etcdserver: rpc not supported for learner`. */
const LEARNER_REFUSAL = 'not supported for learner';

export const etcdHealthy: HealthCheck = {
  name: 'etcd-healthy',
  title: 'etcd is healthy',
  stage: 'talos-api',
  isPrerequisite: true,
  check: (input) =>
    checkEveryNode(input, controlPlaneNodes(input), async (node) => {
      const services = await node.session.serviceList({ signal: input.signal });
      const etcd = services.find((service) => service.id === 'etcd');
      if (etcd === undefined) return 'the etcd service has not started';
      if (etcd.state !== 'Running') return `the etcd service is ${etcd.state}`;
      if (etcd.message.includes(LEARNER_REFUSAL))
        return 'its member is still a learner, and will be promoted automatically';

      return etcd.health === 'healthy' ? undefined : `etcd is not healthy: ${etcd.message || 'no message'}`;
    }),
};
