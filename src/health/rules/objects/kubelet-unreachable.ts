import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { onNodes } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { ifQuoted, KUBELET_OPTIONS, NODE_IP, FIREWALL } from '../settings.ts';

export const kubeletUnreachable = defineRule({
  id: 'kubelet-unreachable',
  component: 'node',
  follows: ['machine', 'link', 'peers', 'runtime', 'kubelet', 'node'],
  produces: [],
  reads: ['objects'],
  needs: ['kubeletErrors'],
  normalDuring: ['boot', 'run', 'restart'],
  title: 'The API server cannot reach the kubelet',
  why: "`kubectl logs`, `exec` and `port-forward` fail for the node's pods, although its Node is Ready.",
  settings: [
    ...FIREWALL,
    ...NODE_IP,
    ...KUBELET_OPTIONS,
    ...ifQuoted('cluster.apiServer.extraArgs', 'KubeAPIServerConfig.extraArgs'),
  ],
  remedy:
    "Allow port 10250 from the control planes, and check the Node's address and the kubelet's certificate and authentication settings.",
  find: onNodes(({ facts }, { kubeletErrors }) => ({
    evidence: kubeletErrors.flatMap(({ node, error }) =>
      node === facts.kubernetesNode?.name ? condenseMessage(error) : [],
    ),
  })),
});
