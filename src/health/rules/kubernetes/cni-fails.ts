import { defineRule } from '../../rule.ts';
import { combineFinders, onPodsWith, CNI_AGENT } from '../../search.ts';
import { whyTroubled } from '../../object-facts.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import { POD_OBJECTS } from '../settings.ts';

export const cniFails = defineRule({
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
  needs: ['pods'],
  normalDuring: ['boot'],
  title: 'The pod network does not work on the node',
  why: 'New pods get no network, because the CNI agent is not ready or its plugin fails. Existing pods may keep working.',
  objects: { kinds: POD_OBJECTS, of: 'cni' },
  remedy: remedyFor('NAMESPACE', 'POD'),
  texts: { containerd: ['failed to setup network for sandbox'] },
  find: combineFinders(
    onPodsWith(remedyFor, (pod) => (CNI_AGENT.test(pod.name) ? [whyTroubled(pod)] : [])),
    onPodsWith(remedyFor, ({ messages }, matches) => messages.filter(matches)),
  ),
});

function remedyFor(namespace: string, pod: string): Remedy {
  if (!CNI_AGENT.test(pod) && pod !== 'POD')
    return [
      inspect('kubectl -n', namespace, 'describe', 'pod', pod),
      " shows the CNI's error. If its version has just changed, roll it back. Otherwise restart the CNI's agent on the node.",
    ];
  return [
    "Read the agent's log with ",
    inspect('kubectl -n', namespace, 'logs', pod),
    '. If its version has just changed, roll it back. Otherwise restart the agent with ',
    conditional('kubectl -n', namespace, 'delete', 'pod', pod),
    '.',
  ];
}
