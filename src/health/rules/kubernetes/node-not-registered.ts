import type { Rule } from '../../rule.ts';
import { lastQuotedLines, logOf, onNodes } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';
import { kubeletArgs, kubeletConfig } from '../settings.ts';

/** The kubelet updates its Node only after it has registered, so no boot explains this line. */
const NODE_DELETED = /Error updating node status.* not found/;

export const nodeNotRegistered: Rule = {
  id: 'node-not-registered',
  component: 'node',
  follows: [
    'machine',
    'link',
    'gateway',
    'dns',
    'time',
    'peers',
    'disk',
    'images',
    'runtime',
    'etcd',
    'kubelet',
    'control-plane',
    'api',
    'endpoint',
  ],
  reads: ['observation'],
  quotesLogs: true,
  normalDuring: ['boot', 'run'],
  title: 'Kubernetes has no Node for this machine',
  why: 'The kubelet cannot reach the endpoint, its token is rejected, or its Node was deleted.',
  settings: [
    'machine.kubelet.skipNodeRegistration',
    'KubeNodeConfig.skipNodeRegistration',
    ...kubeletArgs('register-node', 'node-labels'),
    ...kubeletConfig('registerNode'),
  ],
  remedy: [
    inspect('ichor logs NODE kubelet'),
    ' shows why. If the Node was deleted, ',
    conditional('ichor apply'),
    ' restarts the kubelet.',
  ],
  find: onNodes(
    (node) =>
      node.facts.kubernetesNode === null && {
        evidence: ['the API server does not list the Node', ...lastQuotedLines(logOf(node, 'kubelet'), 1)],
        ...(logOf(node, 'kubelet').some((line) => NODE_DELETED.test(line)) && { normalDuring: ['run'] }),
      },
  ),
};
