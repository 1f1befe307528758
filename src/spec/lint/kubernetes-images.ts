/** Checks pinned Kubernetes images. A running Talos reads the version from the tag, and rejects the config if the tag is invalid. */
import { compareVersions, tryParseVersion } from '../../catalog/version.ts';
import { lintKubernetes } from '../../catalog/versions.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { keyOfNode } from './overridden-keys.ts';
import { documentPosition, findingIn, type ConfigRule, type ConfiguredCluster, type Problem } from './rule.ts';

export const kubernetesImageRule: ConfigRule = {
  name: 'pinned images of Kubernetes have a tag that Talos accepts',
  check: (cluster) => cluster.nodes.flatMap((node) => checkNode(cluster, node)),
};

interface PinnedComponent {
  readonly component: 'kubelet' | 'apiServer' | 'controllerManager' | 'scheduler';
  readonly name: string;
  readonly path: readonly string[];
  readonly kind: string;
}

const KUBELET: PinnedComponent = {
  component: 'kubelet',
  name: 'the kubelet',
  path: ['machine', 'kubelet', 'image'],
  kind: 'KubeletConfig',
};
const CONTROL_PLANE_COMPONENTS: readonly PinnedComponent[] = [
  {
    component: 'apiServer',
    name: 'the API server',
    path: ['cluster', 'apiServer', 'image'],
    kind: 'KubeAPIServerConfig',
  },
  {
    component: 'controllerManager',
    name: 'the controller manager',
    path: ['cluster', 'controllerManager', 'image'],
    kind: 'KubeControllerManagerConfig',
  },
  {
    component: 'scheduler',
    name: 'the scheduler',
    path: ['cluster', 'scheduler', 'image'],
    kind: 'KubeSchedulerConfig',
  },
];

function checkNode(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const parts = cluster.configOf(node)?.kubernetes.parts;
  if (parts === undefined) return [];

  const own = node.role === 'controlplane' ? [KUBELET, ...CONTROL_PLANE_COMPONENTS] : [KUBELET];
  return own.flatMap(({ component, name, path, kind }) => {
    const { image } = parts[component];
    const problem = image === undefined ? undefined : problemOf(cluster, node, `${name} of \`${node.name}\``, image);
    if (problem === undefined) return [];
    const origin = { node, config: [path], spec: [['nodes', node.name, 'kubernetes'], ['kubernetes']] };
    const where = documentPosition(cluster, node, { kind }, [['image']]);
    return [{ ...findingIn(cluster, { ...problem, node: node.name }, origin), ...(where && { where }) }];
  });
}

/** Mirrors Talos' `ValidateKubernetesImageTag`, which only a running node calls. `talosctl validate` misses these errors. */
function problemOf(cluster: ConfiguredCluster, node: NodeSpec, whose: string, image: string): Problem | undefined {
  const tag = /.*:v([^@]*)/s.exec(image)?.[1];
  // Another rule reports problems with the version in the `kubernetes` key.
  if (tag === node.kubernetes.replace(/^v/, '')) return undefined;

  const hint = `Give the image the tag ${node.kubernetes}, before the digest if there is one, or remove the image so that its version comes from \`kubernetes\`.`;
  const version = tag === undefined ? undefined : tryParseVersion(tag);
  if (tag === undefined || version === undefined)
    return {
      severity: 'error',
      rule: 'kubernetes-image-tag',
      message: `the image of ${whose}, ${image}, has no version as its tag: Talos refuses the config`,
      hint,
    };

  const [refused] = lintKubernetes(node.talos, tag);
  if (refused !== undefined)
    return {
      severity: refused.severity,
      rule: 'kubernetes-image-tag',
      message: `the image of ${whose}: ${refused.message}`,
      hint,
    };

  if (compareVersions(version, node.kubernetes) === 0) return undefined;

  return {
    ...byRule('kubernetes-image-differs'),
    message: `the image of ${whose} is v${tag}, but ${keyOfNode(cluster, node, 'kubernetes')} is ${node.kubernetes}: the image takes precedence`,
    hint,
  };
}
