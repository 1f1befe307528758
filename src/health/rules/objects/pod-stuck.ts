import { isSystem, OVERDUE_MS, STARTING_MS, whyTroubled } from '../../object-facts.ts';
import { onPodsWith } from '../../search.ts';
import { defineRule } from '../../rule.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import { POD_OBJECTS } from '../settings.ts';

const NOT_CREATED =
  /^(ContainerCreating|CreateContainer(Config)?Error|RunContainerError|StartError|InvalidImageName|ErrImageNeverPull)$/;
/** A pod that is merely pulling its image often has these events from its first seconds. */
const TRANSIENT_EVENT =
  /nodes are available|no nodes available|failed to sync \w+ cache|not registered|network is not ready/;
/** Matches the control plane's static pods, which other rules report. */
const STATIC_POD = /^kube-system\/kube-(apiserver|controller-manager|scheduler)-/;

export const podStuck = defineRule({
  id: 'pod-stuck',
  component: 'workloads',
  follows: [
    'machine',
    'link',
    'peers',
    'disk',
    'images',
    'runtime',
    'kubelet',
    'control-plane',
    'api',
    'manifests',
    'permissions',
    'extensions',
    'cni',
    'node',
    'workloads',
  ],
  reads: ['pods'],
  needs: ['pods'],
  normalDuring: ['boot', 'run'],
  title: 'A pod does not start, or a system pod does not become ready',
  why: 'The pod is missing something like a volume, ConfigMap or sandbox, or its readiness probe fails.',
  objects: { kinds: POD_OBJECTS },
  remedy: remedyFor('NAMESPACE', 'POD'),
  find: onPodsWith(remedyFor, (pod) => {
    const { name, reason, messages, unreadyMs = 0 } = pod;
    const isStuck = NOT_CREATED.test(reason) || (isSystem(name) && reason === 'Running');

    // Give application pods more time than system pods, since a volume may take a minute to move to another node.
    return isStuck &&
      messages.some((line) => !TRANSIENT_EVENT.test(line)) &&
      unreadyMs > (isSystem(name) ? OVERDUE_MS : STARTING_MS) &&
      !STATIC_POD.test(name)
      ? [whyTroubled(pod)]
      : [];
  }),
});

function remedyFor(namespace: string, pod: string): Remedy {
  return [
    inspect('kubectl -n', namespace, 'describe', 'pod', pod),
    " shows the pod's events. Create or correct the Secret, ConfigMap or volume that they mention. If a controller owns the pod, ",
    conditional('kubectl -n', namespace, 'delete', 'pod', pod),
    ' starts a new one.',
  ];
}
