/** The local-path-provisioner feature: stores pod volumes in folders on a node volume, by default a directory on EPHEMERAL. */
import { byRule } from '../../reference/rules/rules.ts';
import { isAtLeastMinor } from '../version.ts';
import { addonInstallOptions, PERSISTENCE_TEST, type FeatureAddon } from './addon.ts';
import { directoryPatchText, talosDocument } from './documents.ts';
import type {
  FeatureDefinition,
  FeatureDocument,
  FeatureFile,
  FeatureOptions,
  FeatureRemark,
  FeatureUse,
} from './feature.ts';
import { isOnAllNodes } from './in-cluster.ts';
import { textOption } from './options.ts';

const REPOSITORY = 'https://github.com/rancher/local-path-provisioner';
/** This feature is based on the source code of this version. Other versions accept the same config. */
const VERSION = 'v0.0.37';
const PROVISIONER = 'rancher.io/local-path';
/** The name in both the upstream manifest and the chart. */
const CONFIG_MAP = 'local-path-config';
/**
 * The namespace that the upstream manifest hard-codes. Ichor's patches (`changes`) use it too, and move to the target namespace
 * along with the manifest's objects.
 */
const UPSTREAM = 'local-path-storage';

/** The files that change the upstream manifest. */
const PATCHES = ['namespace.yaml', 'config.yaml', 'class.yaml'];

/** The volume that the feature uses unless `volume` names another. */
export const LOCAL_PATH_VOLUME = 'local-path-provisioner';

export const LOCAL_PATH: FeatureDefinition = {
  name: 'local-path',
  title: 'Local volumes for pods (local-path-provisioner)',
  options: {
    volume: { kind: 'text', brief: 'the node’s volume that holds the data; local-path-provisioner by default' },
    namespace: {
      kind: 'text',
      brief: 'the namespace of a provisioner that you install yourself; local-path-storage by default',
    },
    default: {
      kind: 'boolean',
      brief: 'makes local-path the default StorageClass, and schedules pods with its PVCs on the feature’s nodes',
    },
  },
  config: (use) => ({
    documents: getsDirectory(use)
      ? [talosDocument('UserVolumeConfig', { name: LOCAL_PATH_VOLUME, volumeType: 'directory' })]
      : [],
  }),
  lint: (use) => (hasVolume(use) || getsDirectory(use) ? lintIgnoredNamespace(use) : [missingVolumeRemark(use)]),
  checks: (use) => [
    { kind: 'volume', id: `u-${volumeOf(use)}` },
    { kind: 'storage-class', provisioner: PROVISIONER },
    {
      kind: 'pods',
      namespace: namespaceOf(use),
      selector: 'app=local-path-provisioner',
      chartSelector: 'app.kubernetes.io/name=local-path-provisioner',
    },
    {
      kind: 'provisioner-path',
      namespace: namespaceOf(use),
      configMap: CONFIG_MAP,
      volume: `u-${volumeOf(use)}`,
    },
  ],
  files: localPathFiles,
  addon: localPathAddon,
  inCluster:
    'local-path-provisioner, in a namespace with the pod security level privileged: its helper pods use hostPath',
  removal: [
    'Delete the persistent volumes first: their data is lost, unless their StorageClass has reclaimPolicy Retain.',
    'Then remove the provisioner and the node’s volume.',
  ],
  stays: ['any remaining data stays in each node’s volume until you wipe it'],
  notes: [
    'From Talos 1.12 on, a node without the volume local-path-provisioner gets a directory of that name on EPHEMERAL, which a restore, reset or rebuild erases.',
    'Start the provisioner only when the volume is ready and mounted: before that the provisioner creates its directories on /var and fills the system disk.',
    'The provisioner has no quotas, so one pod can fill the node’s whole volume.',
  ],
  source: 'https://docs.siderolabs.com/kubernetes-guides/csi/local-storage',
};

/**
 * True if the feature declares its volume itself, as a directory. Volumes of other names do not count, since adding one must not take the
 * directory from under its claims. Another name in `volume` gets none: it may be misspelt.
 */
export function getsDirectory(use: FeatureUse): boolean {
  const { node } = use;
  if (volumeOf(use) !== LOCAL_PATH_VOLUME || !isAtLeastMinor(node.talos, '1.12')) return false;
  // A patch may delete the volume, or mount an external one or a disk of `machine.disks` at its path.
  const isLeftToPatch =
    node.isPatched(LOCAL_PATH_VOLUME) && (node.isPatched('VolumeConfig') || node.isPatched('mountpoint'));
  return !isLeftToPatch && node.volumes.every(({ name }) => name !== LOCAL_PATH_VOLUME);
}

function hasVolume(use: FeatureUse): boolean {
  return use.node.volumes.some(({ name, kind }) => name === volumeOf(use) && ['user', 'existing'].includes(kind));
}

function missingVolumeRemark(use: FeatureUse): FeatureRemark {
  const name = volumeOf(use);
  const withoutWipe = isAtLeastMinor(use.node.talos, '1.12')
    ? `A directory on EPHEMERAL needs no disk and no wipe: add the patch \`${directoryPatchText(name)}\`.`
    : 'Without a spare disk, first upgrade to Talos 1.12: there the feature can use a directory, which needs no wipe.';

  return {
    ...byRule('local-path-volume'),
    message: `\`${use.node.name}\` has no volume \`${name}\` in which local-path can store pod volumes`,
    hint: `Write \`volumes: {${name}: {size: …, disk: …}}\` on the node or its class, or select another volume: \`volume: NAME\`. ${withoutWipe}`,
    option: 'volume',
  };
}

function lintIgnoredNamespace(use: FeatureUse): readonly FeatureRemark[] {
  const wants = addonInstallOptions(use.options);
  if (wants === undefined || (wants.manifests ?? wants.chart) !== undefined) return [];
  if (namespaceOf(use) === 'local-path-storage') return [];
  const message = '`namespace` has no effect on `install`: the published manifest hard-codes local-path-storage';
  const hint = 'Remove `namespace`, or list your own manifests under `install`.';
  return [{ ...byRule('no-effect'), message, hint, option: 'namespace' }];
}

function volumeOf({ options }: Pick<FeatureUse, 'options'>): string {
  return textOption(options, 'volume') ?? LOCAL_PATH_VOLUME;
}

function namespaceOf({ options }: FeatureUse): string {
  return textOption(options, 'namespace') ?? UPSTREAM;
}

/** The mount point of the user volume, given the feature's options. */
export function localPathFolder(options: FeatureOptions): string {
  return `/var/mnt/${volumeOf({ options })}`;
}

/**
 * Lists the nodes by name unless all have the volume. On an unlisted node the provisioner then fails instead of filling EPHEMERAL
 * (provisioner.go, getPathOnNode).
 */
function nodePathMap(
  uses: readonly FeatureUse[],
): readonly { readonly node: string; readonly paths: readonly string[] }[] {
  const [first] = uses;
  if (first === undefined) return [];
  return first.cluster.featureNodeCount === first.cluster.nodeCount
    ? [{ node: 'DEFAULT_PATH_FOR_NON_LISTED_NODES', paths: [localPathFolder(first.options)] }]
    : uses.map((use) => ({ node: use.node.kubernetesName, paths: [localPathFolder(use.options)] }));
}

/** Installs the upstream manifest, which hard-codes its namespace. */
function localPathAddon(uses: readonly [FeatureUse, ...FeatureUse[]]): FeatureAddon {
  const files = localPathFiles(uses);
  const namespace = namespaceOf(uses[0]);

  return {
    manifests: [
      'https://raw.githubusercontent.com/rancher/local-path-provisioner/vVERSION/deploy/local-path-storage.yaml',
    ],
    version: VERSION.slice(1),
    namespace,
    movedFrom: namespace === UPSTREAM ? undefined : UPSTREAM,
    changes: files.filter(({ name }) => PATCHES.includes(name)).map(({ document }) => document),
    proof: {
      what: 'a volume keeps a file when its pod is replaced',
      scripts: PERSISTENCE_TEST,
      storageClass: 'local-path',
    },
  };
}

function localPathFiles(uses: readonly FeatureUse[]): readonly FeatureFile[] {
  const [first] = uses;
  if (first === undefined) return [];

  const namespace = namespaceOf(first);
  const paths = nodePathMap(uses);
  const isDefault = first.options['default'] === true;
  const kustomization: FeatureDocument = {
    apiVersion: 'kustomize.config.k8s.io/v1beta1',
    kind: 'Kustomization',
    ...(namespace === UPSTREAM ? {} : { namespace }),
    resources: [`${REPOSITORY}//deploy?ref=${VERSION}`],
    patches: PATCHES.filter((path) => isDefault || path !== 'class.yaml').map((path) => ({ path })),
  };

  return [
    {
      name: 'kustomization.yaml',
      use: 'installs the provisioner: `kubectl apply -k DIRECTORY`, or the directory as an application of Argo CD or Flux',
      document: kustomization,
    },
    {
      name: 'namespace.yaml',
      use: 'lets the helper pods of the provisioner use hostPath',
      document: {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: UPSTREAM, labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } },
      },
    },
    {
      name: 'config.yaml',
      use: 'tells the provisioner where the volume of each node is mounted',
      document: {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: CONFIG_MAP, namespace: UPSTREAM },
        data: { 'config.json': `${JSON.stringify({ nodePathMap: paths }, undefined, 2)}\n` },
      },
    },
    ...(isDefault ? [defaultClassFile(uses)] : []),
    {
      name: 'values.yaml',
      use: `has the same settings for the Helm chart; the namespace ${namespace} must have the pod security level privileged`,
      document: {
        nodePathMap: paths,
        storageClass: { provisionerName: PROVISIONER, ...(isDefault && { defaultClass: true, ...topologiesOf(uses) }) },
      },
    },
  ];
}

function defaultClassFile(uses: readonly FeatureUse[]): FeatureFile {
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' };
  return {
    name: 'class.yaml',
    use: 'makes local-path the default StorageClass',
    document: {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'local-path', annotations },
      ...topologiesOf(uses),
    },
  };
}

/** Without these, the scheduler may choose a node that the provisioner refuses, and the claim would not bind. */
function topologiesOf(uses: readonly FeatureUse[]): FeatureDocument {
  if (uses.every(isOnAllNodes)) return {};
  const values = uses.map(({ node }) => node.kubernetesName);
  return { allowedTopologies: [{ matchLabelExpressions: [{ key: 'kubernetes.io/hostname', values }] }] };
}
