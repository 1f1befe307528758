/** Reports a config that makes nvidia containerd's default runtime on a Talos that does not have that runtime. */
import { hasNvidiaRuntime } from '../../catalog/nvidia.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const nvidiaRuntimeRule: ConfigRule = { name: "containerd's default runtime exists", check };

function check(cluster: ConfiguredCluster): readonly Finding[] {
  return cluster.nodes
    .filter((node) => !hasNvidiaRuntime(node.talos) && cluster.configOf(node)?.host.defaultRuntime === 'nvidia')
    .map((node) => {
      const problem = {
        ...byRule('nvidia-default-runtime'),
        node: node.name,
        certain: 'always',
        message: `\`${node.name}\` would run no pod: a patch makes nvidia containerd's default runtime, and Talos ${node.talos} does not have that runtime`,
        hint: 'Remove `default_runtime_name` from the patch. A pod gets its GPU by requesting `nvidia.com/gpu` from the GPU operator.',
      } as const;

      return findingIn(cluster, problem, {
        node,
        config: [['machine', 'files'], ['content']],
        kinds: ['v1alpha1', 'CRICustomizationConfig'],
        spec: [['nodes', node.name]],
      });
    });
}
