/** The Longhorn feature: image, disk and kubelet settings. */
import { byRule } from '../../reference/rules/rules.ts';
import { EARLY_IMAGE_CLEARING } from '../image-space.ts';
import { isAtLeastMinor } from '../version.ts';
import { addonInstallOptions, PERSISTENCE_TEST, type FeatureAddon } from './addon.ts';
import { directoryPatchText, hasKubeletDocument, talosDocument } from './documents.ts';
import type { FeatureDefinition, FeatureDocument, FeatureRemark, FeatureUse } from './feature.ts';
import { featureNodeLabels, featureNodeSelector, lintTolerations, storageNodes, tolerationsOf } from './in-cluster.ts';
import { textOption } from './options.ts';

const PROVISIONER = 'driver.longhorn.io';

/** Longhorn stores its data in the node's user volume. Without one, it uses a folder on EPHEMERAL, which must be mounted into the kubelet. */
export const LONGHORN: FeatureDefinition = {
  name: 'longhorn',
  title: 'Longhorn storage',
  options: {
    engine: { kind: 'text', brief: 'the data engine; v1 by default', values: ['v1', 'v2'] },
    volume: { kind: 'text', brief: 'the node’s volume that holds the data; longhorn by default' },
  },
  image: ({ options }) => ({
    extensions: ['iscsi-tools', 'util-linux-tools'],
    ...(textOption(options, 'engine') === 'v2'
      ? {
          sysctls: { 'vm.nr_hugepages': '1024' },
          modules: [{ name: 'nvme_tcp' }, { name: 'vfio_pci' }, { name: 'uio_pci_generic' }, { name: 'ublk_drv' }],
        }
      : {}),
  }),
  config: (use) => ({
    documents: [
      ...longhornDocuments(use),
      ...defaultDisk(use),
      ...earlyImageGcDocuments(use),
      ...featureNodeLabels('longhorn', use),
    ],
  }),
  clearsImages: true,
  mountsIntoKubelet: mountsFolder,
  files: (uses) => [
    {
      name: 'values.yaml',
      use: 'makes Longhorn use the disk in each node’s annotation, and run only on nodes that have its extensions',
      document: chartValues(uses),
    },
    {
      name: 'namespace.yaml',
      use: 'lets Longhorn’s pods be privileged; apply it before the chart',
      document: {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: 'longhorn-system', labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } },
      },
    },
  ],
  lint: longhornLint,
  lintRendered: lintTolerations,
  checks: ({ options, node }) => {
    const name = volumeOf(options);
    const volume = dataVolume(options, node);

    return [
      ...(volume === undefined
        ? []
        : [{ kind: 'volume', id: `${volume.kind === 'raw' ? 'r' : 'u'}-${name}` } as const]),
      { kind: 'pods', namespace: 'longhorn-system', selector: 'app=longhorn-manager' },
      { kind: 'storage-class', provisioner: PROVISIONER },
      { kind: 'longhorn-disks' },
    ];
  },
  addon: longhornAddon,
  beforeRemoval: {
    provisioner: PROVISIONER,
    // Longhorn's uninstall job refuses to run without this setting.
    objects: [
      {
        apiVersion: 'longhorn.io/v1beta2',
        kind: 'Setting',
        metadata: { name: 'deleting-confirmation-flag', namespace: 'longhorn-system' },
        value: 'true',
      },
    ],
  },
  inCluster:
    'Longhorn, in a namespace with the pod security level privileged, with defaultSettings.createDefaultDiskLabeledNodes=true',
  removal: [
    'Delete the persistent volumes first: their data is lost.',
    'Then remove Longhorn with its own uninstall job, which needs the setting deleting-confirmation-flag.',
    'Then remove the feature; an upgrade removes the extensions.',
  ],
  stays: ['its CRDs stay in the cluster, and its data stays in each node’s volume or directory until you wipe it'],
  notes: [
    'Wait between nodes until every volume is healthy again.',
    'The kubelet is configured to delete unused images at 70 % disk usage: at 85 % the node has DiskPressure, and Longhorn then uses none of its disks.',
  ],
  source: 'https://longhorn.io/docs/latest/advanced-resources/os-distro-specific/talos-linux-support/',
};

function longhornAddon(uses: readonly FeatureUse[]): FeatureAddon {
  const nodes = storageNodes(uses).map(({ node }) => node.name);
  return {
    chart: {
      name: 'longhorn',
      repository: 'https://charts.longhorn.io',
      release: 'longhorn',
      values: chartValues(uses),
    },
    // A mirror or a local copy may have only the version that Ichor used to ask for.
    version: hasOwnSource(uses) ? '1.12.0' : '1.12.1',
    namespace: 'longhorn-system',
    isPrivileged: true,
    nodes,
    proof: {
      what:
        nodes.length > 1
          ? 'a volume keeps a file when its pod moves to another node'
          : 'a volume keeps a file when its pod is replaced',
      scripts: PERSISTENCE_TEST,
      storageClass: 'longhorn',
      moves: [storageNodes(uses).map(({ node }) => node.kubernetesName)],
    },
  };
}

function hasOwnSource([first]: readonly FeatureUse[]): boolean {
  const { chart, repository, manifests } = addonInstallOptions(first?.options ?? {}) ?? {};
  return (chart ?? repository ?? manifests) !== undefined;
}

/** Keeps Longhorn off nodes without its extensions, because its pods would fail there. */
function chartValues(uses: readonly FeatureUse[]): FeatureDocument {
  const [first] = uses;
  if (first === undefined) return {};

  const { nodeSelector } = featureNodeSelector('longhorn', first);
  const selector = Object.entries(nodeSelector ?? {}).map(([key, value]) => `${key}:${value}`);
  const isV2 = textOption(first.options, 'engine') === 'v2';
  const serving = storageNodes(uses);
  const tolerations = tolerationsOf(serving);

  // The chart's pods take a list of tolerations. Pods created by the manager use this setting instead.
  const taintToleration = tolerations.map(({ key, effect }) => `${key}:${effect}`).join(';');
  return {
    ...(tolerations.length === 0 ? {} : { global: { tolerations } }),
    defaultSettings: {
      ...(tolerations.length === 0 ? {} : { taintToleration }),
      createDefaultDiskLabeledNodes: true,
      ...(isV2 ? { v1DataEngine: false, v2DataEngine: true } : {}),
      ...(selector.length === 0 ? {} : { systemManagedComponentsNodeSelector: selector.join(';') }),
    },
    persistence: {
      // With more replicas than nodes, every volume would stay degraded.
      defaultClassReplicaCount: Math.min(3, serving.length),
      ...(isV2 ? { dataEngine: 'v2' } : {}),
    },
    ...(nodeSelector === undefined ? {} : { longhornManager: { nodeSelector }, longhornDriver: { nodeSelector } }),
  };
}

function longhornDocuments(use: FeatureUse): readonly FeatureDocument[] {
  const { options, node } = use;
  if (textOption(options, 'engine') === 'v2') return [];

  // Longhorn always keeps its engine binaries in /var/lib/longhorn, which only the prereleases before 1.14.0-rc.1 mount noexec.
  const executable = /^v?1\.14\.0-(?:alpha|beta)/.test(node.talos)
    ? [talosDocument('VolumeConfig', { name: 'EPHEMERAL', mount: { secure: false } })]
    : [];
  if (!mountsFolder(use) || hasKubeletDocument(node)) return executable;

  const path = '/var/lib/longhorn';
  const mount = { destination: path, type: 'bind', source: path, options: ['bind', 'rshared', 'rw'] };
  return [...executable, { machine: { kubelet: { extraMounts: [mount] } } }];
}

/** True if Ichor up to 0.6 gave this node `mount.secure: false` on EPHEMERAL. */
export function hadPlainVar({ options, node }: FeatureUse): boolean {
  return textOption(options, 'engine') !== 'v2' && isAtLeastMinor(node.talos, '1.14');
}

/** True if the replicas are in /var/lib/longhorn, and no patch mounts that folder. */
function mountsFolder({ options, node }: FeatureUse): boolean {
  return textOption(options, 'engine') !== 'v2' && !hasVolume(options, node) && !node.isPatched('/var/lib/longhorn');
}

/** True if only a new node's Longhorn gets the volume from a patch: one that began before Talos 1.14 has the folder. */
export function leavesFolderAt114({ options, node }: FeatureUse): boolean {
  return (
    !node.isPatched('default-disks-config') &&
    hasVolume(options, { ...node, talos: 'v1.14.0' }) &&
    !hasVolume(options, { ...node, talos: 'v1.13.0' })
  );
}

/**
 * The default disk that Longhorn creates when it first sees the node. Longhorn accepts or rejects the whole list (longhorn-manager
 * types/types.go, CreateDisksFromAnnotation), so one feature defines the volume, mount and list.
 */
function defaultDisk({ options, node }: FeatureUse): readonly FeatureDocument[] {
  if (node.isPatched('default-disks-config')) return [];

  const path = hasVolume(options, node) ? `/var/mnt/${volumeOf(options)}` : '/var/lib/longhorn';
  const name = volumeOf(options);

  // Talos labels the partition of a raw volume `r-NAME`.
  const block = { name, path: `/dev/disk/by-partlabel/r-${name}`, diskType: 'block' };
  const disk = { ...(textOption(options, 'engine') === 'v2' ? block : { path }), allowScheduling: true };
  const labels = { 'node.longhorn.io/create-default-disk': 'config' };
  const annotations = { 'node.longhorn.io/default-disks-config': JSON.stringify([disk]) };

  return isAtLeastMinor(node.talos, '1.14')
    ? [talosDocument('KubeNodeConfig', { labels, annotations })]
    : [{ machine: { nodeLabels: labels, nodeAnnotations: annotations } }];
}

/** Longhorn stops using all disks of a node under DiskPressure, so unused images must be deleted before that. */
function earlyImageGcDocuments({ node }: FeatureUse): readonly FeatureDocument[] {
  if (node.isPatched('imageGCHighThresholdPercent')) return [];
  return hasKubeletDocument(node)
    ? [talosDocument('KubeletConfig', { config: EARLY_IMAGE_CLEARING })]
    : [{ machine: { kubelet: { extraConfig: EARLY_IMAGE_CLEARING } } }];
}

function longhornLint(use: FeatureUse): readonly FeatureRemark[] {
  const { options, node } = use;
  const name = volumeOf(options);
  const volume = dataVolume(options, node);
  const isV2 = textOption(options, 'engine') === 'v2';
  if (isV2 && volume?.kind !== 'raw') {
    return [
      {
        ...byRule('longhorn-raw-volume'),
        message: `Longhorn’s engine v2 needs a raw volume, and \`${node.name}\` has no \`${name}\` of that kind`,
        hint: `Write \`volumes: {${name}: {kind: raw, size: …, disk: …}}\` on the node or its class.`,
        option: 'engine',
      },
    ];
  }

  if (options['volume'] === undefined && mountsFolder(use) && hasKubeletDocument(node)) {
    return [
      {
        ...byRule('longhorn-needs-volume'),
        message: `/var/lib/longhorn cannot be mounted into the kubelet of \`${node.name}\`, because Talos allows no extra mounts when a patch has a KubeletConfig`,
        hint: `Write that patch under \`machine.kubelet\`, which keeps the replicas where they are. A new Longhorn can use a volume instead: \`volumes: {longhorn: {disk: …}}\`, or the patch \`${directoryPatchText(name)}\`.`,
      },
    ];
  }

  if (volume !== undefined) return [];
  if (options['volume'] === undefined) return unusedVolumeRemarks(node);

  return [
    {
      ...byRule('unknown-volume'),
      message: `feature \`longhorn\` refers to volume \`${name}\`, which \`${node.name}\` does not have`,
      hint:
        node.volumes.length === 0
          ? 'The node has no volumes.'
          : `The node has ${node.volumes.map((known) => known.name).join(', ')}.`,
      option: 'volume',
    },
  ];
}

/** Only warns: Longhorn may have replicas in the folder already, and choosing the volume for it would unmount that folder. */
function unusedVolumeRemarks(node: FeatureUse['node']): readonly FeatureRemark[] {
  const names = node.volumes.flatMap(({ name, kind }) => (kind === 'user' || kind === 'existing' ? name : []));
  const hasOwnDisks =
    node.isPatched('default-disks-config') || (node.isPatched('mountpoint') && node.isPatched('/var/lib/longhorn'));
  if (names.length === 0 || hasOwnDisks) return [];

  const likely = names.find((name) => name.includes('longhorn')) ?? names[0];
  return [
    {
      ...byRule('longhorn-on-ephemeral'),
      message: `Longhorn’s default disk on \`${node.name}\` is /var/lib/longhorn, on EPHEMERAL, and not the volume ${names.map((name) => `\`${name}\``).join(' or ')}: a reset, rebuild or restore erases the replicas there`,
      hint: `Set \`features.longhorn.volume: ${likely}\`. That moves no data: where Longhorn runs already, first add /var/mnt/${likely} as a disk in Longhorn, and evict the old one.`,
    },
  ];
}

function hasVolume(options: FeatureUse['options'], node: FeatureUse['node']): boolean {
  return dataVolume(options, node) !== undefined;
}

/** Up to Talos 1.13 the data may already be in /var/lib/longhorn, so a volume defined by a patch is used only if `volume` names it. */
function dataVolume(
  options: FeatureUse['options'],
  node: FeatureUse['node'],
): FeatureUse['node']['volumes'][number] | undefined {
  const mayUseFolder =
    options['volume'] === undefined && options['engine'] !== 'v2' && !isAtLeastMinor(node.talos, '1.14');
  return node.volumes.find(({ name, isFromPatch }) => name === volumeOf(options) && !(isFromPatch && mayUseFolder));
}

function volumeOf(options: FeatureUse['options']): string {
  return textOption(options, 'volume') ?? 'longhorn';
}
