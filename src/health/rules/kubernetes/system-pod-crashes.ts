import { defineRule } from '../../rule.ts';
import { onPodsWith } from '../../search.ts';
import { whyTroubled } from '../../object-facts.ts';
import { conditional, inspect, type Remedy } from '../../remedy.ts';
import { POD_OBJECTS } from '../settings.ts';

/** Matches pods in `*-system` namespaces, except the control plane's static pods, which have their own rules. */
const SYSTEM_POD = /^[\w-]+-system\/(?!kube-(apiserver|controller-manager|scheduler)-)/;

export const systemPodCrashes = defineRule({
  id: 'system-pod-crashes',
  component: 'workloads',
  follows: [
    'machine',
    'link',
    'gateway',
    'dns',
    'peers',
    'disk',
    'etcd',
    'control-plane',
    'api',
    'manifests',
    'permissions',
    'endpoint',
    'extensions',
    'cni',
    'workloads',
  ],
  reads: ['pods'],
  needs: ['pods'],
  title: 'A system pod keeps crashing',
  why: 'The end of its log usually gives the reason.',
  objects: { kinds: POD_OBJECTS },
  remedy: remedyFor('NAMESPACE', 'POD'),
  find: onPodsWith(remedyFor, (pod) =>
    SYSTEM_POD.test(pod.name) && /^(CrashLoopBackOff|Error)$/.test(pod.reason) ? [whyTroubled(pod)] : [],
  ),
});

function remedyFor(namespace: string, pod: string): Remedy {
  return [
    inspect('kubectl -n', namespace, 'logs', '--previous', pod),
    ' shows the log of the crashed container. If its version or settings have just changed, roll that back. Otherwise run ',
    conditional('kubectl -n', namespace, 'delete', 'pod', pod),
    ', and its controller starts a new one.',
  ];
}
