import { condenseMessage } from '../../../observe/symptoms/problem.ts';
import { onNodes } from '../../search.ts';
import type { Rule } from '../../rule.ts';
import { ifQuoted, KUBELET_OPTIONS, NODE_IP, FIREWALL } from '../settings.ts';

export const kubeletUnreachable: Rule = {
  id: 'kubelet-unreachable',
  component: 'node',
  follows: ['machine', 'link', 'peers', 'runtime', 'kubelet', 'node'],
  produces: [],
  reads: ['objects'],
  normalDuring: ['boot', 'run', 'restart'],
  title: 'The API server cannot call the kubelet',
  why: "`kubectl logs`, `exec` and `port-forward` fail for the node's pods, although its Node is Ready.",
  settings: [
    ...FIREWALL,
    ...NODE_IP,
    ...KUBELET_OPTIONS,
    ...ifQuoted('cluster.apiServer.extraArgs', 'KubeAPIServerConfig.extraArgs'),
  ],
  remedy:
    "Allow port 10250 from the control planes, and check the Node's address and the kubelet's certificate and authentication settings.",
  find: onNodes(({ facts }, { kubernetes }) => ({
    evidence: (kubernetes?.kubeletErrors ?? []).flatMap(({ node, error }) =>
      node === facts.kubernetesNode?.name ? condenseMessage(error) : [],
    ),
  })),
};
