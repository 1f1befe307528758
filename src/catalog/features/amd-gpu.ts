/** The AMD GPU feature: the driver goes into the image, and the cluster gets either the plain device plugin or the ROCm operator. */
import { byRule } from '../../reference/rules/rules.ts';
import { addonInstallOptions, featurePlacement, type FeatureAddon, type FeatureChart } from './addon.ts';
import { nodeLabels } from './documents.ts';
import type { FeatureDefinition, FeatureDocument, FeatureRemark, FeatureUse } from './feature.ts';
import { checksOfHardware, GUIDES } from './gpus.ts';

const MIB_PER_GIB = 1024;
const PAGES_PER_GIB = 262_144;

export const AMD_GPU: FeatureDefinition = {
  name: 'amd-gpu',
  title: 'AMD GPU: driver, microcode and GPU memory',
  options: {
    gttGiB: { kind: 'number', brief: 'the system memory that the GPU can use, in GiB' },
    operator: {
      kind: 'boolean',
      brief: 'installs ROCm’s GPU operator, with labels and metrics, instead of the device plugin',
    },
  },
  image: ({ options, node }) => {
    const size = options['gttGiB'];
    return {
      extensions: ['amdgpu', ...(node.isVirtual ? [] : ['amd-ucode'])],
      // The same size in two units: MiB for the driver, and 4 KiB pages for the memory manager.
      kernelArgs:
        typeof size === 'number'
          ? [`amdgpu.gttsize=${size * MIB_PER_GIB}`, `ttm.pages_limit=${size * PAGES_PER_GIB}`]
          : [],
    };
  },
  config: (use) => (hasOperator(use) ? { documents: [nodeLabels(use.node, OPERATOR_LABEL)] } : {}),
  files: (uses) =>
    uses.some(hasOperator)
      ? [
          {
            name: 'values.yaml',
            use: `Helm values for the ${OPERATOR.name} chart from ${OPERATOR.repository}`,
            document: OPERATOR_VALUES,
          },
        ]
      : [],
  lint: amdLint,
  checks: () => [...checksOfHardware('amd-gpu'), { kind: 'allocatable', resource: 'amd.com/gpu' }],
  addon: amdAddon,
  inCluster: 'the AMD device plugin, or with `operator: true` ROCm’s GPU operator with driver.enable=false',
  removal: ['Remove the GPU pods first. Then remove the feature; an upgrade removes the extension.'],
  notes: ['Keep the firmware’s memory carve-out (UMA) small, so that GTT can be large.'],
  source: `${GUIDES}/amd-gpu`,
};

const AMD_PLUGIN = {
  version: '1.31.0.12',
  digest: 'sha256:6437c74f6566e5d11c20c42369fca7194315943aea91f7bd6c98de1b19caf117',
} as const;

const PLUGIN_IMAGE = 'docker.io/rocm/k8s-device-plugin';
const PINNED_PLUGIN = `${PLUGIN_IMAGE}:${AMD_PLUGIN.version}@${AMD_PLUGIN.digest}`;

function hasOperator({ options }: FeatureUse): boolean {
  return options['operator'] === true;
}

/** The operator's node selector. The cluster file lists the GPU nodes, so feature discovery need not recognise the card. */
const OPERATOR_LABEL = { 'feature.node.kubernetes.io/amd-gpu': 'true' };
const TOLERATE_ALL = [{ operator: 'Exists' }];

/** ROCm/gpu-operator v1.5.1 helm-charts-k8s/values.yaml */
const OPERATOR_VALUES = {
  // Disable kernel module management, because the driver is in the image. This also removes the need for cert-manager.
  kmm: { enabled: false, watch: false },
  'node-feature-discovery': { enabled: false },
  installdefaultNFDRule: false,
  // Remediation workflows would drain and reboot nodes unasked.
  remediation: { enabled: false, installCRDs: false },
  crds: { defaultCR: { install: true, upgrade: true } },
  deviceConfig: {
    spec: {
      selector: OPERATOR_LABEL,
      driver: { enable: false },
      devicePlugin: { devicePluginTolerations: TOLERATE_ALL, nodeLabellerTolerations: TOLERATE_ALL },
      metricsExporter: { tolerations: TOLERATE_ALL },
    },
  },
};

const OPERATOR = {
  name: 'gpu-operator-charts',
  repository: 'https://rocm.github.io/gpu-operator',
  release: 'amd-gpu-operator',
  values: OPERATOR_VALUES,
} as const satisfies FeatureChart;

/** The device plugin suits Radeon and Ryzen GPUs, and the ROCm operator targets Instinct GPUs. Each node's `operator` option selects one. */
function amdAddon(uses: readonly [FeatureUse, ...FeatureUse[]]): FeatureAddon {
  const plain = uses.filter((use) => !hasOperator(use));
  const proof = {
    what: 'a pod that asks for a GPU gets one',
    scripts: [
      'test -e /dev/kfd && ls /dev/dri/renderD* > /dev/null 2>&1 || { echo "the pod has no /dev/kfd or no /dev/dri/renderD*"; exit 1; }',
    ],
    container: { resources: { limits: { 'amd.com/gpu': 1 } } },
  };
  if (plain.length < uses.length) {
    const objects = plain.length === 0 ? [] : [devicePlugin(plain, PINNED_PLUGIN)];
    return { chart: OPERATOR, version: 'v1.5.1', namespace: 'kube-amd-gpu', isPrivileged: true, objects, proof };
  }

  const { version } = addonInstallOptions(uses[0].options) ?? {};
  const image = version === undefined ? PINNED_PLUGIN : `${PLUGIN_IMAGE}:${version}`;
  return { version: AMD_PLUGIN.version, namespace: 'kube-system', objects: [devicePlugin(uses, image)], proof };
}

function devicePlugin(uses: readonly FeatureUse[], image: string): FeatureDocument {
  const labels = { 'app.kubernetes.io/name': 'amd-gpu-device-plugin' };
  const folders = { plugins: '/var/lib/kubelet/device-plugins', sys: '/sys' };
  const container = {
    name: 'plugin',
    image,
    securityContext: { privileged: true },
    volumeMounts: Object.entries(folders).map(([name, mountPath]) => ({ name, mountPath })),
  };
  const volumes = Object.entries(folders).map(([name, path]) => ({ name, hostPath: { path } }));
  const spec = {
    ...featurePlacement(uses),
    priorityClassName: 'system-node-critical',
    containers: [container],
    volumes,
  };

  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'amd-gpu-device-plugin', namespace: 'kube-system', labels },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

function amdLint({ options }: FeatureUse): readonly FeatureRemark[] {
  const size = options['gttGiB'];
  if (typeof size !== 'number' || (Number.isInteger(size) && size > 0)) return [];

  return [
    {
      ...byRule('feature-option-value'),
      message: '`features.amd-gpu.gttGiB`: expected a whole number of GiB',
      option: 'gttGiB',
    },
  ];
}
