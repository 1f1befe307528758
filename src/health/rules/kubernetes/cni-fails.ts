import type { Rule } from '../../rule.ts';
import { combineFinders, inPods, onPods, CNI_AGENT } from '../../search.ts';
import { whyTroubled } from '../../object-facts.ts';
import { inspect } from '../../remedy.ts';
import { POD_OBJECTS } from '../settings.ts';

export const cniFails: Rule = {
  id: 'cni-fails',
  component: 'cni',
  follows: [
    'link',
    'peers',
    'disk',
    'images',
    'runtime',
    'kubelet',
    'api',
    'manifests',
    'permissions',
    'endpoint',
    'cni',
  ],
  reads: ['pods'],
  normalDuring: ['boot'],
  title: 'The pod network does not work on the node',
  why: "The CNI's agent there is not ready, so new pods get no network. Existing pods may keep working.",
  objects: { kinds: POD_OBJECTS, of: 'cni' },
  remedy: ["Read the agent's log with ", inspect('kubectl logs'), '. If its version has just changed, roll it back.'],
  texts: { containerd: ['failed to setup network for sandbox'] },
  find: combineFinders(
    onPods((pod) => (CNI_AGENT.test(pod.name) ? [whyTroubled(pod)] : [])),
    inPods,
  ),
};
