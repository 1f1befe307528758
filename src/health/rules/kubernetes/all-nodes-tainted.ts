import { conditional, thenApply } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { onCluster } from '../../search.ts';
import { THE_FILE } from '../../file-terms.ts';

const TAINT = 'node-role.kubernetes.io/control-plane';

export const allNodesTainted = defineRule({
  id: 'all-nodes-tainted',
  component: 'node',
  produces: ['pod-unschedulable', 'gpu-not-offered', 'health'],
  reads: ['observation', 'pods'],
  needs: ['pods'],
  normalDuring: ['boot', 'run'],
  title: 'No node accepts ordinary pods',
  why: 'Every Node has the control plane taint, so only pods that tolerate it can be scheduled.',
  settings: ['cluster.allowSchedulingOnControlPlanes', 'KubeNodeConfig.taints'],
  remedy: [
    `Set \`scheduling: true\` in ${THE_FILE}, or add a worker`,
    thenApply(),
    `. If ${THE_FILE} has that setting already, run `,
    conditional('kubectl taint nodes --all', `${TAINT}-`),
    '.',
  ],
  find: onCluster(({ nodes, pods }) => {
    const isAllTainted = nodes.every(({ facts }) => facts.kubernetesNode?.taints?.some((one) => one.startsWith(TAINT)));
    const waiting = pods.filter(
      ({ reason, messages }) => reason === 'Unschedulable' && messages.some((line) => line.includes('taint')),
    );
    return isAllTainted && { evidence: waiting.map(({ name }) => `pod ${name} does not tolerate ${TAINT}`) };
  }),
});
