/** GPU features: the same hardware as the `hardware:` profiles, but with options. */
import { byRule } from '../../reference/rules/rules.ts';
import { findHardware } from '../hardware/hardware.ts';
import type { Probe } from '../probes/probe.ts';
import { compareVersions, isAtLeastMinor, tryParseVersion } from '../version.ts';
import { addonInstallOptions, type FeatureAddon } from './addon.ts';
import { nodeLabels } from './documents.ts';
import type { FeatureDefinition, FeatureRemark, FeatureUse, RenderedSettings } from './feature.ts';
import { CONTROL_PLANE_TAINT, featureNodeLabels, runtimeClass } from './in-cluster.ts';
import { textOption } from './options.ts';
import { hasNvidiaRuntime, OPERATOR_CHARTS, OPERATOR_TOOLKIT_VALUES } from '../nvidia.ts';

export const GUIDES = 'https://docs.siderolabs.com/talos/latest/configure-your-talos-cluster/hardware-and-drivers';

export const NVIDIA: FeatureDefinition = {
  name: 'nvidia',
  title: 'NVIDIA GPU: driver, container toolkit, runtime',
  options: {
    branch: { kind: 'text', brief: 'the driver branch; production by default', values: ['production', 'lts'] },
    driver: {
      kind: 'text',
      brief: 'the kernel modules: open needs Turing or later; open by default',
      values: ['open', 'proprietary'],
    },
    default: {
      kind: 'boolean',
      brief: 'makes nvidia the default runtime, so that pods need no RuntimeClass; no effect from Talos 1.15 on',
    },
    fabricManager: { kind: 'boolean', brief: 'adds the Fabric Manager, for machines with NVSwitch' },
  },
  image: ({ options, node }) => {
    const branch = textOption(options, 'branch') === 'lts' ? 'lts' : 'production';
    const driver =
      textOption(options, 'driver') === 'proprietary' ? 'nonfree-kmod-nvidia' : 'nvidia-open-gpu-kernel-modules';

    return {
      // The driver and the toolkit must come from the same branch to work together.
      extensions: [
        `${driver}-${branch}`,
        `nvidia-container-toolkit-${branch}`,
        ...(options['fabricManager'] === true ? [`nvidia-fabricmanager-${branch}`] : []),
      ],
      modules: ['nvidia', 'nvidia_uvm', 'nvidia_drm', 'nvidia_modeset'].map((name) => ({ name })),
      sysctls: isAtLeastMinor(node.talos, '1.13') ? undefined : { 'net.core.bpf_jit_harden': '1' },
    };
  },
  config: (use) => ({
    documents: hasOperator(use) ? [] : [...featureNodeLabels('nvidia', use), nodeLabels(use.node, GPU_PRESENT)],
    containerd:
      use.options['default'] === true && hasNvidiaRuntime(use.node.talos)
        ? {
            plugins: { 'io.containerd.cri.v1.runtime': { containerd: { default_runtime_name: 'nvidia' } } },
          }
        : undefined,
  }),
  lint: (use) => [...lintDefaultRuntime(use), ...lintOperatorVersion(use)],
  lintRendered: lintPatchedTaints,
  checks: () => [
    ...checksOfHardware('nvidia-production'),
    // Node Feature Discovery labels cards of PCI class 0302 (A100, H100, L4, T4) with `pci-0302_10de`.
    {
      kind: 'node-label',
      anyOf: [
        'feature.node.kubernetes.io/pci-0300_10de.present',
        'feature.node.kubernetes.io/pci-0302_10de.present',
        'feature.node.kubernetes.io/pci-10de.present',
        'nvidia.com/gpu.present',
      ],
    },
    { kind: 'allocatable', resource: 'nvidia.com/gpu' },
  ],
  manifests: (use) =>
    hasOperator(use) ? [] : [runtimeClass({ feature: 'nvidia', name: 'nvidia', handler: 'nvidia' }, use)],
  addon: nvidiaAddon,
  inCluster:
    'the device plugin with runtimeClassName=nvidia (Talos up to 1.12), or the GPU operator with driver.enabled=false and hostPaths.driverInstallDir=/usr/local. On 1.13 and 1.14 it needs toolkit.enabled=false; for 1.15 and later, toolkit.enabled=true, toolkit.installDir=/var/lib/nvidia, cdi.enabled=true and cdi.nriPluginEnabled=true. Pods choose nodes by the label nvidia.com/gpu.present',
  removal: [
    'Remove the pods first, then the device plugin or the GPU operator.',
    'Then remove the feature; one boot removes the extensions and the default runtime.',
  ],
  stays: ['the CRDs of the GPU operator stay in the cluster, if it was installed'],
  source: `${GUIDES}/nvidia-gpu`,
};

/**
 * From 1.13 on Talos exposes GPUs through CDI, and its guide uses NVIDIA's operator instead of a RuntimeClass and device plugin. The plugin
 * also works on 1.13, so it stays until every GPU node is upgraded.
 */
function hasOperator({ node, cluster: { oldestTalos = node.talos } }: FeatureUse): boolean {
  return isAtLeastMinor(oldestTalos, '1.13');
}

/** The device plugin's chart selects on this label, or on others that node-feature-discovery would set. */
const GPU_PRESENT = { 'nvidia.com/gpu.present': 'true' };

/** The operator starts nothing on a node that its Node Feature Discovery has not labelled. `daemonsets.tolerations` does not reach that pod. */
function repelsDiscovery({ key, effect }: RenderedSettings['taints'][number]): boolean {
  return effect !== 'NoSchedule' || ![CONTROL_PLANE_TAINT, 'nvidia.com/gpu'].includes(key);
}

function lintDefaultRuntime({ options, node }: FeatureUse): readonly FeatureRemark[] {
  if (options['default'] !== true) return [];

  if (!hasNvidiaRuntime(node.talos))
    return [
      {
        ...byRule('nvidia-default-ignored'),
        message: `\`default\` has no effect on Talos ${node.talos}, which has no container runtime nvidia`,
        hint: 'Remove `default`. A pod gets its GPU by requesting `nvidia.com/gpu` from the GPU operator.',
        option: 'default',
      },
    ];

  return [
    {
      ...byRule('nv-default-rt'),
      message:
        'every pod of the node goes through the nvidia runtime: remove `default` and reboot the node before you remove the extension',
      option: 'default',
    },
  ];
}

function lintOperatorVersion({ options, node }: FeatureUse): readonly FeatureRemark[] {
  const { version = '' } = addonInstallOptions(options) ?? {};
  const isOld = tryParseVersion(version) !== undefined && compareVersions(version, OPERATOR_CHARTS.oldest) < 0;
  if (!isOld || hasNvidiaRuntime(node.talos)) return [];

  return [
    {
      ...byRule('nvidia-operator-old'),
      message: `the GPU operator ${version} has no NRI plugin, so no pod gets a GPU on Talos ${node.talos}`,
      hint: `Set \`install.version\` to ${OPERATOR_CHARTS.tested} or later.`,
      option: 'install',
    },
  ];
}

function lintPatchedTaints(use: FeatureUse, { taints }: RenderedSettings): readonly FeatureRemark[] {
  const wants = addonInstallOptions(use.options);
  const isHandled =
    use.node.taints?.some(repelsDiscovery) === true || 'node-feature-discovery' in (wants?.values ?? {});
  if (wants === undefined || wants.manifests !== undefined || !hasOperator(use) || isHandled) return [];

  return taints.filter(repelsDiscovery).map(({ key }) => ({
    ...byRule('feature-taint'),
    message: `the GPU operator does not find the GPU of \`${use.node.name}\`: its discovery does not tolerate the taint ${key}, which a patch sets`,
    hint: 'Move the taint to the node’s `taints`, or set `node-feature-discovery.worker.tolerations` in the values.',
  }));
}

function nvidiaAddon(uses: readonly FeatureUse[]): FeatureAddon {
  const tolerations = [{ operator: 'Exists' }];
  const what = 'a pod that asks for a GPU sees it';
  const scripts = [
    'ls /dev/nvidia[0-9]* > /dev/null 2>&1 || { echo "the pod has no /dev/nvidia0"; exit 1; }',
    'grep -q NVIDIA /proc/driver/nvidia/version || { echo "the pod does not see the driver"; exit 1; }',
  ];
  const container = { resources: { limits: { 'nvidia.com/gpu': 1 } } };

  // One operator serves all nodes. Talos 1.14 has the NRI that its toolkit needs.
  const installsToolkit = uses.some(({ node }) => !hasNvidiaRuntime(node.talos));
  if (uses.every(hasOperator))
    return {
      chart: {
        name: 'gpu-operator',
        repository: 'https://helm.ngc.nvidia.com/nvidia',
        release: 'gpu-operator',
        values: {
          // The driver is in the Talos image, and so is the toolkit up to Talos 1.14.
          driver: { enabled: false },
          ...(installsToolkit ? OPERATOR_TOOLKIT_VALUES : { toolkit: { enabled: false } }),
          hostPaths: { driverInstallDir: '/usr/local' },
          daemonsets: { tolerations },
          // Only where it is needed, so that no other cluster's release changes.
          ...(uses.some(({ node }) => node.taints?.some(repelsDiscovery)) && {
            'node-feature-discovery': { worker: { tolerations } },
          }),
        },
      },
      version: installsToolkit ? OPERATOR_CHARTS.tested : 'v26.3.1',
      namespace: 'gpu-operator',
      isPrivileged: true,
      proof: { what, scripts, container },
    };

  return {
    chart: {
      name: 'nvidia-device-plugin',
      repository: 'https://nvidia.github.io/k8s-device-plugin',
      release: 'nvidia-device-plugin',
      values: { runtimeClassName: 'nvidia', tolerations },
    },
    version: '0.20.1',
    namespace: 'kube-system',
    proof: { what, scripts, container, spec: { runtimeClassName: 'nvidia' } },
  };
}

/** A GPU feature reuses the checks of its hardware profile. Only the feature expects a device plugin. */
export function checksOfHardware(name: string): readonly Probe[] {
  const lookup = findHardware(name);
  return lookup.kind === 'exact' ? (lookup.profile.checks ?? []) : [];
}
