import { namesOf, CNI_AGENT } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional } from '../../remedy.ts';

export const agentSkipsNodes = defineRule({
  id: 'agent-skips-nodes',
  component: 'cni',
  follows: ['machine', 'kubelet', 'controllers'],
  reads: ['system-workloads'],
  needs: ['workloads', 'ciliumReplacesKubeProxy'],
  uses: ['placements'],
  normalDuring: ['boot', 'run'],
  isOfObject: true,
  title: "kube-proxy or the CNI's agent is not scheduled on every node",
  why: 'A node selector, an affinity or a missing toleration keeps its DaemonSet off some nodes. Service rules or routes on those nodes are no longer updated.',
  objects: { kinds: ['DaemonSet'] },
  remedy: ['Remove the restriction with ', conditional('kubectl -n kube-system edit daemonset NAME'), '.'],
  fails: 'status',
  find: ({ workloads, placements, ciliumReplacesKubeProxy, nodes }) => {
    const ready = nodes.filter(({ facts }) => facts.kubernetesNode?.ready === true).length;

    // Add up all matching DaemonSets, because two CNIs share the nodes during a migration.
    return [CNI_AGENT, ...(ciliumReplacesKubeProxy ? [] : [/^kube-proxy$/])].flatMap((pattern) => {
      const sets = workloads.filter(({ name }) => pattern.test(name));
      const wanted = sets.reduce((sum, { desired }) => sum + desired, 0);
      if (sets.length === 0 || wanted >= ready) return [];

      const lacking = placements.filter(({ daemonSets }) => !daemonSets.some((name) => pattern.test(name)));
      return {
        mayPass: true,
        remedy: [
          'Remove the restriction with ',
          conditional('kubectl -n kube-system edit daemonset', ...namesOf(sets)),
          '.',
        ],
        message: `The DaemonSet ${namesOf(sets).join(', ')} skips some nodes`,
        evidence: [
          `it schedules pods on ${wanted} of ${ready} ready nodes`,
          ...lacking.map(({ node }) => `${node} has none`),
        ],
      };
    });
  },
});
