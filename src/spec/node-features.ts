/** Resolves a node's features against the catalogue, including their image requirements and secret references. No secret is read here. */
import { kubernetesNameOf } from './kubernetes-name.ts';
import { isHostOfCluster } from './own-hosts.ts';
import { isRecord } from '../base/record.ts';
import { addonInstallOptions, type FeatureAddon, type AddonInstallOptions } from '../catalog/features/addon.ts';
import type {
  FeatureDefinition,
  FeatureDocument,
  FeatureFile,
  FeatureGate,
  FeatureOptions,
  FeatureUse,
} from '../catalog/features/feature.ts';
import { findFeature } from '../catalog/features/features.ts';
import { CONTROL_PLANE_TAINT } from '../catalog/features/in-cluster.ts';
import { getsDirectory, LOCAL_PATH } from '../catalog/features/local-path.ts';
import { hadPlainVar, LONGHORN } from '../catalog/features/longhorn.ts';
import type { KernelModule } from '../catalog/hardware/profile.ts';
import { compareVersions } from '../catalog/version.ts';
import { isVirtual } from './is-virtual.ts';
import type { Cluster, Feature, NodeSpec, SecretReference } from './model.ts';
import { volumesToRender } from './node-volumes.ts';
import { VARIABLES } from './patch-variables.ts';
import { parseSecretReference } from './secret-reference.ts';
import { KEY_SAMPLE, TEXT_SAMPLE, variableSamples } from './variable-samples.ts';
import type { ProxmoxApi, VirtualMachine } from './virtual-machine.ts';
import { hasKubeletFields } from './deleted-documents.ts';
import { patchedValues, patchesMention } from './patched.ts';
import { PASSPHRASE_SAMPLE, referencedPassphrases, VOLUMES } from './volume-passphrases.ts';

export interface NodeFeature {
  readonly feature: Feature;
  readonly definition: FeatureDefinition;
  readonly use: FeatureUse;
}

/** A feature whose references have been replaced by their values, or by samples. Holds secrets. */
export interface ResolvedFeature {
  readonly name: string;
  readonly options: FeatureOptions;
  /** Per-node options, as in `Feature.ofNodes`. */
  readonly ofNodes?: Readonly<Record<string, FeatureOptions>>;
}

/**
 * Returns a node's features in file order, except that each follows its `after` dependency. Unknown features are skipped, and lint reports
 * them.
 */
export function featuresOf(
  cluster: Cluster,
  node: NodeSpec,
  resolved: readonly ResolvedFeature[] = [],
): readonly NodeFeature[] {
  const own = cluster.features.filter(({ nodes }) => nodes.includes(node.name));
  return inDependencyOrder(own).flatMap((feature) => {
    const lookup = findFeature(feature.name);
    if (lookup.kind === 'unknown') return [];
    const source = resolved.find(({ name }) => name === feature.name) ?? feature;
    const options = source.ofNodes?.[node.name] ?? source.options;
    return [{ feature, definition: lookup.definition, use: { ...featureContext(cluster, node, feature), options } }];
  });
}

/** Undefined if the node lacks the feature. */
export function featureOptionsOn({ features }: Cluster, feature: string, node: string): FeatureOptions | undefined {
  const found = features.find(({ name, nodes }) => name === feature && nodes.includes(node));

  return found?.ofNodes?.[node] ?? found?.options;
}

/** True if local-path gives the node a directory volume, because the file declares no volume for it. */
export function hasDefaultDirectory(cluster: Cluster, node: NodeSpec): boolean {
  return featuresOf(cluster, node).some(({ definition, use }) => definition === LOCAL_PATH && getsDirectory(use));
}

/** True if a running node may have `mount.secure: false` on EPHEMERAL from Longhorn's feature. */
export function mayHavePlainVar(cluster: Cluster, node: NodeSpec): boolean {
  return featuresOf(cluster, node).some(({ definition, use }) => definition === LONGHORN && hadPlainVar(use));
}

export interface InstalledFeature {
  readonly name: string;
  readonly definition: FeatureDefinition;
  readonly addon: FeatureAddon;
  readonly wants: AddonInstallOptions;
  /** One entry for each node that has the feature. */
  readonly uses: readonly FeatureUse[];
}

/** The features whose in-cluster components Ichor installs. */
export function installedFeatures(cluster: Cluster): readonly InstalledFeature[] {
  return inDependencyOrder(cluster.features).flatMap((feature) => {
    const wants = addonInstallOptions(feature.options);
    if (wants === undefined) return [];

    const found = cluster.nodes.flatMap((node) =>
      featuresOf(cluster, node).filter(({ feature: own }) => own.name === feature.name),
    );
    const [first, ...rest] = found;
    if (first?.definition.addon === undefined) return [];

    const { definition } = first;
    const uses = [first.use, ...rest.map(({ use }) => use)] as const;
    return [{ name: feature.name, definition, addon: first.definition.addon([...uses]), wants, uses }];
  });
}

export interface FeatureManifests {
  readonly feature: string;
  readonly objects: readonly FeatureDocument[];
}

/** The features' Kubernetes objects, in spec order. They are the same for every node. */
export function manifestsOf(cluster: Cluster): readonly FeatureManifests[] {
  return inDependencyOrder(cluster.features).flatMap((feature) => {
    const lookup = findFeature(feature.name);
    const node = cluster.nodes.find(({ name }) => feature.nodes.includes(name));
    if (lookup.kind === 'unknown' || node === undefined) return [];
    const use = { ...featureContext(cluster, node, feature), options: feature.options };
    const objects = lookup.definition.manifests?.(use) ?? [];
    return objects.length === 0 ? [] : [{ feature: feature.name, objects }];
  });
}

/** The files that a feature needs outside the machine configs. Empty if the feature is not enabled. */
export function featureFiles(cluster: Cluster, name: string): readonly FeatureFile[] {
  const found = cluster.nodes.flatMap((node) =>
    featuresOf(cluster, node).filter(({ feature }) => feature.name === name),
  );
  return found[0]?.definition.files?.(found.map(({ use }) => use)) ?? [];
}

/** The gates that hold back feature settings until the node is up. */
export function gatesOf(
  cluster: Cluster,
  node: NodeSpec,
): readonly { readonly feature: string; readonly gate: FeatureGate }[] {
  return featuresOf(cluster, node).flatMap(({ feature, definition, use }) => {
    const gate = definition.gate?.(use);
    return gate === undefined ? [] : [{ feature: feature.name, gate }];
  });
}

/** The feature named by `after`. Undefined if `after` is unset or names a volume. */
export function featureDependency(features: readonly Feature[], { options }: Feature): Feature | undefined {
  const after = options['after'];
  return features.find(({ name }) => name === after);
}

function inDependencyOrder(features: readonly Feature[]): readonly Feature[] {
  const ordered: Feature[] = [];
  const visit = (feature: Feature, waiting: readonly Feature[]): void => {
    if (ordered.includes(feature) || waiting.includes(feature)) return;
    const before = featureDependency(features, feature);
    if (before !== undefined) visit(before, [...waiting, feature]);
    ordered.push(feature);
  };
  for (const feature of features) visit(feature, []);

  return ordered;
}

function featureContext(cluster: Cluster, node: NodeSpec, feature: Feature): Omit<FeatureUse, 'options'> {
  const { network } = cluster;
  return {
    node: {
      name: node.name,
      kubernetesName: kubernetesNameOf(node),
      role: node.role,
      talos: node.talos,
      platform: node.platform,
      arch: node.image.arch,
      isVirtual: isVirtual(node) || node.platform !== 'metal',
      volumes: volumesToRender(node),
      taints: taintsOf(cluster, node),
      labels: node.labels,
      isChosen:
        feature.ofNodes?.[node.name] !== undefined ||
        cluster.originOf(['features', feature.name, 'nodes']) !== undefined,
      proxmox: node.proxmox && proxmoxLocation(node.proxmox),
      hasKubeletFields: hasKubeletFields(node) || undefined,
      isPatched: (word) => patchesMention(node, word),
      optionsOf: (name) => featureOptionsOn(cluster, name, node.name),
    },
    cluster: {
      name: cluster.name,
      subnet: network.subnet,
      vip: network.vip,
      pods: network.pods,
      services: network.services,
      nodeCount: cluster.nodes.length,
      backup: cluster.backup,
      sharesNodeWith: (name) => feature.nodes.some((own) => featureOptionsOn(cluster, name, own) !== undefined),
      isOwnHost: (host) => isHostOfCluster(cluster, host),
      featureNodeCount: feature.nodes.length,
      nodesSharing: (option) => {
        const valueOf = (name: string): string => JSON.stringify((feature.ofNodes?.[name] ?? feature.options)[option]);
        return feature.nodes.filter((name) => valueOf(name) === valueOf(node.name)).length;
      },
      oldestTalos: oldestTalosVersion(cluster.nodes.filter(({ name }) => feature.nodes.includes(name))) ?? node.talos,
    },
  };
}

/** False for a control plane that is tainted against workloads. For callers that run before a config is rendered. */
export function takesWorkloads(cluster: Cluster, { role, patches }: NodeSpec): boolean {
  if (role === 'worker' || cluster.scheduleOnControlPlanes) return true;
  const values = patchedValues({ patches });
  const field = values.findLast(({ keys }) => /^cluster\.allowSchedulingOn\w+$/.test(keys.join('.')));
  return field?.text === 'true' || values.some(({ keys }) => keys.join(' ') === `taints ${CONTROL_PLANE_TAINT} $patch`);
}

function taintsOf(cluster: Cluster, node: NodeSpec): NonNullable<FeatureUse['node']['taints']> {
  return [
    ...(takesWorkloads(cluster, node) ? [] : [{ key: CONTROL_PLANE_TAINT, effect: 'NoSchedule' }]),
    ...Object.entries(node.taints).flatMap(([key, { effect }]) =>
      effect === 'PreferNoSchedule' ? [] : { key, effect },
    ),
  ];
}

/** The oldest Talos version that the file gives any node. */
export function oldestTalosOf(cluster: Pick<Cluster, 'nodes' | 'talos'>): string {
  return oldestTalosVersion(cluster.nodes) ?? cluster.talos;
}

function oldestTalosVersion(nodes: readonly NodeSpec[]): string | undefined {
  return nodes.map(({ talos }) => talos).toSorted(compareVersions)[0];
}

function proxmoxLocation({ host, vmid, api }: VirtualMachine): NonNullable<FeatureUse['node']['proxmox']> {
  return {
    host,
    vmid,
    ...(api === undefined ? {} : { url: `https://${api.host}:${api.port}`, trust: trustOf(api) }),
  };
}

function trustOf({ fingerprint, ca }: ProxmoxApi): 'fingerprint' | 'ca' | 'system' {
  if (fingerprint !== undefined) return 'fingerprint';
  return ca === undefined ? 'system' : 'ca';
}

/** An extension, kernel argument, module or sysctl that a feature requires. */
export interface FeatureContribution<Value> {
  readonly value: Value;
  /** Name of the feature. */
  readonly feature: string;
}

export interface FeatureImageNeeds {
  /** The required system extensions, by short name, such as `iscsi-tools`. */
  readonly extensions: readonly FeatureContribution<string>[];
  readonly kernelArgs: readonly FeatureContribution<string>[];
  readonly modules: readonly FeatureContribution<KernelModule>[];
  readonly sysctls: readonly FeatureContribution<readonly [key: string, value: string]>[];
}

export function featureImage(cluster: Cluster, node: NodeSpec): FeatureImageNeeds {
  const images = featuresOf(cluster, node).map(({ feature, definition, use }) => ({
    feature: feature.name,
    image: definition.image?.(use) ?? {},
  }));
  const contributions = <Value>(
    of: (image: (typeof images)[number]['image']) => readonly Value[],
  ): readonly FeatureContribution<Value>[] =>
    images.flatMap(({ feature, image }) => of(image).map((value) => ({ value, feature })));

  return {
    extensions: contributions(({ extensions = [] }) => extensions),
    kernelArgs: contributions(({ kernelArgs = [] }) => kernelArgs),
    modules: contributions(({ modules = [] }) => modules),
    sysctls: contributions(({ sysctls = {} }) => Object.entries(sysctls)),
  };
}

export interface FeatureSecret {
  readonly feature: string;
  /** The node's name, if the secret reference is in that node's own feature options. */
  readonly node?: string;
  /** The reference's path in the feature's options, such as `['authKey']`, `['environment', 'TS_CLIENT_SECRET']`. */
  readonly path: readonly string[];
  readonly reference: SecretReference;
}

/** Every reference in the options of every feature, in spec order. */
export function secretsOf(cluster: Cluster): readonly FeatureSecret[] {
  return withPseudoFeatures(cluster).flatMap(({ name, options, ofNodes = {} }) => [
    ...referencesIn(options, [], cluster.file).map((found) => ({ feature: name, ...found })),
    ...Object.entries(ofNodes).flatMap(([node, own]) =>
      referencesIn(own, [], cluster.file).map((found) => ({ feature: name, node, ...found })),
    ),
  ]);
}

/** Returns the features with each secret reference replaced by the result of `valueOf`. */
export function withSecrets(cluster: Cluster, valueOf: (secret: FeatureSecret) => string): readonly ResolvedFeature[] {
  return withPseudoFeatures(cluster).map(({ name, options, ofNodes }) => {
    const filled = (map: FeatureOptions, node?: string): FeatureOptions => {
      const replace = (value: unknown, path: readonly string[]): unknown => {
        const reference = parseSecretReference(value, cluster.file);
        const place = { feature: name, path, node };
        if (reference !== undefined) return valueOf({ ...place, reference });
        if (Array.isArray(value)) return value.map((item, index) => replace(item, [...path, String(index)]));
        return isRecord(value) ? replaceAll(value, path) : value;
      };
      const replaceAll = (inner: FeatureOptions, path: readonly string[]): FeatureOptions =>
        Object.fromEntries(Object.entries(inner).map(([key, value]) => [key, replace(value, [...path, key])]));

      return replaceAll(map, []);
    };
    if (ofNodes === undefined) return { name, options: filled(options) };

    const own = Object.entries(ofNodes).map(([node, said]) => [node, filled(said, node)] as const);
    return { name, options: filled(options), ofNodes: Object.fromEntries(own) };
  });
}

/** Adds patch variables and the volumes' passphrases as pseudo-features, so that they are resolved with the features' secrets. */
function withPseudoFeatures(cluster: Cluster): readonly ResolvedFeature[] {
  const { features, variables } = cluster;
  const ofPatches = variables === undefined ? [] : [{ name: VARIABLES, options: variables }];

  return [...features, ...ofPatches, ...referencedPassphrases(cluster)];
}

/** Returns the features with each secret replaced by a sample value of the same format. */
export function samplesFor(cluster: Cluster): readonly ResolvedFeature[] {
  const fitted = variableSamples(cluster);
  return withSecrets(
    cluster,
    (secret) => (secret.feature === VARIABLES ? fitted.get(secret.path[0] ?? '') : undefined) ?? sampleOf(secret),
  );
}

/** The values that stand for the file's references in a config that is rendered with samples. */
export function sampleValues(cluster: Cluster): readonly string[] {
  return [...new Set([...variableSamples(cluster).values(), ...secretsOf(cluster).map(sampleOf)])];
}

export function sampleOf({ feature, path: [option = ''] }: FeatureSecret): string {
  if (feature === VARIABLES) return KEY_SAMPLE;
  if (feature === VOLUMES) return PASSPHRASE_SAMPLE;

  const lookup = findFeature(feature);
  const sample = lookup.kind === 'exact' ? lookup.definition.options[option]?.sample : undefined;
  return sample ?? TEXT_SAMPLE;
}

interface FoundReference {
  readonly path: readonly string[];
  readonly reference: SecretReference;
}

function referencesIn(value: unknown, path: readonly string[], file: string): readonly FoundReference[] {
  const reference = parseSecretReference(value, file);
  if (reference !== undefined) return [{ path, reference }];
  if (Array.isArray(value)) return value.flatMap((item, index) => referencesIn(item, [...path, String(index)], file));
  if (!isRecord(value)) return [];
  return Object.entries(value).flatMap(([key, item]) => referencesIn(item, [...path, key], file));
}
