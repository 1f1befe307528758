/** Kubernetes knows exactly the nodes of the spec. */
import { counted } from '../../base/plural.ts';
import { wantedIp } from '../../spec/model.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { failed, failedPermanently, succeeded, type HealthCheck } from '../check.ts';
import { undecided, unreachableNames } from '../combined-verdict.ts';

export const nodesRegistered: HealthCheck = {
  name: 'nodes-registered',
  title: 'the registered nodes match the cluster file',
  stage: 'kubernetes-api',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const nodes = await session.nodes({ signal: input.signal });
      const matchesNode = (name: string, ips: readonly string[]) => (spec: (typeof input.cluster.nodes)[number]) =>
        spec.name === name || ips.includes(wantedIp(spec) ?? '');
      const missing = input.cluster.nodes
        .filter((spec) => !nodes.some((node) => matchesNode(node.name, node.internalIps)(spec)))
        .map((spec) => spec.name);
      const silent = unreachableNames(input.nodes);
      const unregisteredNames = missing.filter((name) => !silent.includes(name));
      if (unregisteredNames.length > 0) return failed(`not registered: ${unregisteredNames.join(', ')}`);

      const unlisted = nodes
        .filter((node) => !input.cluster.nodes.some(matchesNode(node.name, node.internalIps)))
        .map((node) => node.name)
        .filter((name) => input.pending?.removedNodes.includes(name) !== true);

      // Without a file, every Talos machine is listed, so the others run another system.
      if (unlisted.length > 0 && input.cluster.running === undefined)
        return failedPermanently(`not in the file: ${unlisted.join(', ')}`, unlisted);
      if (missing.length > 0) return undecided(silent, input.nodes.length, []);

      return succeeded(
        counted(nodes.length, 'node'),
        nodes.map((node) => `${node.name}: ${node.internalIps.join(', ')}`),
      );
    }),
};
