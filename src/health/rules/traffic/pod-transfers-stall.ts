import { blameNodes, failedPaths } from '../paths.ts';
import type { Rule } from '../../rule.ts';
import { linkSettings, POD_OBJECTS } from '../settings.ts';

export const podTransfersStall: Rule = {
  id: 'pod-transfers-stall',
  component: 'pod-traffic',
  follows: ['link', 'peers', 'cni'],
  reads: ['probe'],
  title: 'Large packets get lost between pods',
  why: "The pods' MTU plus the tunnel's header is more than the network between the nodes carries.",
  settings: linkSettings('mtu'),
  objects: { kinds: POD_OBJECTS, of: 'cni' },
  remedy: "Lower the MTU of the nodes' links or of the CNI, and recreate the pods.",
  find: (evidence) =>
    blameNodes(
      failedPaths(evidence, 'large'),
      ({ from, to }) => `a pod on ${from} gets a small response from a pod on ${to}, but not a large one`,
    ),
};
