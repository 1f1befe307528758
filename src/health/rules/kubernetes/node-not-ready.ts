import type { Rule } from '../../rule.ts';
import { onAnyNode } from '../../search.ts';
import { conditional, inspect } from '../../remedy.ts';

export const nodeNotReady: Rule = {
  id: 'node-not-ready',
  component: 'node',
  follows: [
    'machine',
    'link',
    'gateway',
    'time',
    'peers',
    'disk',
    'images',
    'install',
    'runtime',
    'etcd',
    'kubelet',
    'control-plane',
    'api',
    'endpoint',
    'talos-api',
    'cni',
  ],
  reads: ['observation'],
  normalDuring: ['boot', 'run'],
  title: 'The Node is not Ready',
  why: 'Its kubelet reports a problem, or cannot reach the API server.',
  remedy: [
    inspect('ichor logs NODE kubelet'),
    ' shows the kubelet log. If it shows no cause, run ',
    conditional('ichor talosctl NODE -- service kubelet restart'),
    ', which keeps the pods running. If that does not help, run ',
    conditional('ichor reboot NODE'),
    '.',
  ],
  find: onAnyNode(
    ({ facts: { kubernetesNode } }) =>
      kubernetesNode?.ready === false && { evidence: [kubernetesNode.why ?? 'Ready is not True'] },
  ),
};
