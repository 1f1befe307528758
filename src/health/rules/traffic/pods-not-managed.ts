import { failedTests } from '../paths.ts';
import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';

export const podsNotManaged: Rule = {
  id: 'pods-not-managed',
  component: 'lookups',
  follows: ['link', 'peers', 'kubelet', 'control-plane', 'api', 'permissions', 'controllers', 'node'],
  reads: ['probe'],
  title: 'A new pod is not scheduled, or its log cannot be read',
  why: 'No scheduler has the profile `default-scheduler`, or the API server cannot reach the kubelet.',
  settings: ['cluster.scheduler', 'KubeSchedulerConfig'],
  remedy: [
    'Undo the last change to the scheduler, the kubelet or the API server. ',
    inspect('ichor logs NODE kube-scheduler'),
    ' shows the profiles of the scheduler.',
  ],
  find: failedTests({
    schedule: 'no scheduler has placed a pod',
    log: "a pod's log cannot be read through the API server",
  }),
};
