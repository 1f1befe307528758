import { blameNodes, failedPaths } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { FIREWALL, POD_OBJECTS } from '../settings.ts';

export const podTrafficFails: Rule = {
  id: 'pod-traffic-fails',
  component: 'pod-traffic',
  follows: ['link', 'peers', 'cni'],
  reads: ['probe'],
  title: 'Pods cannot reach each other',
  why: "Something drops the CNI's traffic: a firewall on the node or between the nodes, a cluster-wide network policy, or a broken tunnel.",
  settings: FIREWALL,
  objects: { kinds: POD_OBJECTS, of: 'cni' },
  remedy:
    "Allow the CNI's traffic between the nodes (UDP 4789 for Talos' flannel, UDP 8472 for Cilium), and restart the CNI's agent on NODE.",
  find: (evidence) =>
    blameNodes(failedPaths(evidence, 'pod'), ({ from, to }) => `a pod on ${from} gets no answer from a pod on ${to}`),
};
