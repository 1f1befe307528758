import { inspect } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { inCures } from '../storage-health.ts';

export const longhornNodeGone = defineRule({
  id: 'longhorn-node-gone',
  component: 'services',
  severity: 'warning',
  reads: ['system-workloads'],
  needs: ['storage'],
  normalDuring: ['run'],
  title: 'Longhorn still lists a removed node',
  why: 'Longhorn keeps its own Node while that allows scheduling or has a replica.',
  remedy: [
    'Disable its scheduling in Longhorn, and delete its replicas. ',
    inspect('ichor doctor'),
    ' prints the commands, unless they would delete a last replica.',
  ],
  texts: { other: ['KubernetesNodeGone'] },
  find: inCures('gone-node'),
});
