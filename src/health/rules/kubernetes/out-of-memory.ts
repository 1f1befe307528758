import { defineRule } from '../../rule.ts';
import { onPods } from '../../search.ts';
import { WORKLOAD_OBJECTS } from '../settings.ts';

export const outOfMemory = defineRule({
  id: 'out-of-memory',
  component: 'workloads',
  reads: ['pods'],
  needs: ['pods'],
  title: 'A container was killed for lack of memory',
  why: 'The container exceeded its memory limit, or the node ran out of memory.',
  objects: { kinds: WORKLOAD_OBJECTS },
  remedy: "Raise the pod's memory limit. If many pods are hit at once, the node needs more memory.",
  texts: { containerd: ['OOMKilled'] },
  find: onPods(({ reason }) => (reason === 'OOMKilled' ? [reason] : [])),
});
