/** All Nodes are Ready. With `cni: none`, Nodes that wait for the user's CNI are reported as waiting, not failed. */
import { isTrue, type KubernetesNode } from '../../kubernetes/port.ts';
import { failed, succeeded, waiting, type HealthCheck } from '../check.ts';
import { askKubernetes } from '../ask-kubernetes.ts';
import { undecided, unreachableNames } from '../combined-verdict.ts';
import { leavesCniToUser } from '../../spec/bootstrap/roles.ts';

export const nodesReady: HealthCheck = {
  name: 'nodes-ready',
  title: 'all nodes are Ready',
  stage: 'ready',
  check: (input) =>
    askKubernetes(input, async (session) => {
      const nodes = await session.nodes({ signal: input.signal });
      const silent = unreachableNames(input.nodes);
      const all = nodes.filter((node) => !isTrue(node.conditions, 'Ready'));
      const unready = all.filter(({ name }) => !silent.includes(name));
      const evidence = nodes.map(
        (node) => `${node.name}: ${isTrue(node.conditions, 'Ready') ? 'Ready' : notReadyReason(node)}`,
      );
      const [first] = unready;
      if (first === undefined && all.length > 0) return undecided(silent, input.nodes.length, evidence);
      if (first === undefined)
        return nodes.length === 0
          ? failed('there are no Nodes')
          : succeeded(`${nodes.length} of ${nodes.length} Ready`, evidence);

      const { cni } = input.cluster.network;
      const reasons = Object.fromEntries(all.map((node) => [node.name, notReadyReason(node)]));
      const details = { evidence, nodes: all.map(({ name }) => name), reasons };
      if (cni.kind !== 'none' || !unready.every(waitsForCni))
        return { ...failed(`${first.name}: ${notReadyReason(first)}`), ...details };

      const count = `${unready.length} of ${nodes.length} nodes`;
      return leavesCniToUser(input.cluster)
        ? {
            ...waiting(
              `${count} wait for a CNI. Install one now, because the ${input.cluster.running ? 'machine config' : 'file or a patch'} sets \`cni: none\``,
            ),
            ...details,
          }
        : { ...failed(`${count} wait for their CNI. Run \`ichor apply\` to install it`), ...details };
    }),
};

function notReadyReason(node: KubernetesNode): string {
  const condition = node.conditions.find((candidate) => candidate.type === 'Ready');
  return condition?.message || condition?.reason || 'no Ready condition yet';
}

function waitsForCni(node: KubernetesNode): boolean {
  return /NetworkPluginNotReady|cni plugin not initialized|cni config uninitialized/i.test(notReadyReason(node));
}
