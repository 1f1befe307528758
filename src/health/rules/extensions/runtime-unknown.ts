import { defineRule } from '../../rule.ts';
import { inPods } from '../../search.ts';

export const runtimeUnknown = defineRule({
  id: 'runtime-unknown',
  component: 'workloads',
  follows: ['extensions'],
  reads: ['pods'],
  needs: ['pods'],
  title: 'A pod asks for a container runtime that its node lacks',
  why: 'The node has no extension for that RuntimeClass, or the handler is misspelt.',
  remedy:
    "Add the runtime's feature to the node, or give the RuntimeClass a node selector. Talos 1.15 has no runtime `nvidia`: remove `runtimeClassName` and `default_runtime_name`, and let the GPU operator install its toolkit.",
  texts: { containerd: ['no runtime for … is configured'] },
  find: inPods,
});
