/** Validates features against the catalogue: names, options, ordering, and each feature's own checks. */
import { plural } from '../../base/plural.ts';
import type { FeatureRemark } from '../../catalog/features/feature.ts';
import { FEATURES, findFeature } from '../../catalog/features/features.ts';
import { CONTROL_PLANE_TAINT } from '../../catalog/features/in-cluster.ts';
import { checkOptions } from '../../catalog/features/options.ts';
import { nearest } from '../../catalog/nearest.ts';
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { overlaps, parseCidr } from '../ip.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes, type Cluster, type Feature, type NodeSpec } from '../model.ts';
import { featureDependency, featuresOf, installedFeatures, type NodeFeature } from '../node-features.ts';
import { volumesToRender } from '../node-volumes.ts';
import { listAt, valueAt } from '../patch-facts.ts';
import { withOpenedTexts } from '../patch-texts.ts';
import { parseSecretReference } from '../secret-reference.ts';
import { appliedTaints } from './registration.ts';
import {
  findingAt,
  type LintedCluster,
  type LintRule,
  isRendered,
  type ConfigRule,
  type ConfiguredCluster,
} from './rule.ts';

export const featureRules: readonly LintRule[] = [
  { name: 'features and their options are in the catalogue', check: checkNames },
  { name: 'features wait only for features that exist, and never in a cycle', check: checkOrder },
  { name: 'each feature fits its nodes', check: checkNodes },
  { name: 'install options apply to the add-on', check: checkInstallOptions },
];

export const featureConfigRules: readonly ConfigRule[] = [
  { name: 'each feature fits the rendered configs of its nodes', check: checkRendered },
  { name: 'no patch writes the same containerd file as a feature', check: checkContainerd },
  { name: 'containerd config fragments match its version', check: checkObsoleteCriTables },
];

/** Expiry reminders from the cluster's features. */
export function featureExpiryFindings(cluster: Cluster, now: Date): readonly Finding[] {
  return cluster.features.flatMap((feature) => {
    const lookup = findFeature(feature.name);
    const remark = lookup.kind === 'exact' ? lookup.definition.remind?.(feature.options, now) : undefined;
    return remark === undefined ? [] : [featureFinding(cluster, feature, remark)];
  });
}

function checkNames(cluster: LintedCluster): readonly Finding[] {
  return cluster.features.flatMap((feature) => {
    const lookup = findFeature(feature.name);
    if (lookup.kind === 'unknown') {
      const known = FEATURES.map(({ name }) => name).join(', ');
      const hint =
        lookup.nearest === undefined ? `The known features are ${known}.` : `Did you mean \`${lookup.nearest}\`?`;

      return [
        findingAt(
          cluster,
          {
            ...byRule('unknown-feature'),
            message: `the catalogue has no feature \`${feature.name}\``,
            hint,
          },
          ['features', feature.name],
        ),
      ];
    }

    const { definition } = lookup;
    const isReference = (value: unknown): boolean => parseSecretReference(value, cluster.file) !== undefined;

    // Check the cluster-level options only if some node uses them without overrides.
    const isCommon = feature.nodes.some((node) => feature.ofNodes?.[node] === undefined);
    const optionSets = [...(isCommon ? [feature.options] : []), ...Object.values(feature.ofNodes ?? {})];
    const remarks = optionSets.flatMap((options) => checkOptions(definition, options, isReference));

    return [...new Map(remarks.map((remark) => [remark.message, remark])).values()].map((remark) =>
      featureFinding(cluster, feature, remark),
    );
  });
}

/** `after` must name an enabled feature, or a volume that all of the feature's nodes have. */
function checkOrder(cluster: LintedCluster): readonly Finding[] {
  return cluster.features.flatMap((feature) => {
    const after = feature.options['after'];
    if (after === undefined) return [];
    if (hasDependencyCycle(cluster.features, feature)) {
      const message = `feature \`${feature.name}\` waits for itself through \`${String(after)}\``;
      return [featureFinding(cluster, feature, { ...byRule('feature-order'), message, option: 'after' })];
    }

    if (cluster.features.some(({ name }) => name === after)) return [];

    const nodesWithoutVolume = cluster.nodes.filter(
      (node) => feature.nodes.includes(node.name) && !volumesToRender(node).some((volume) => volume.name === after),
    );
    if (nodesWithoutVolume.length === 0) return [];

    const known = [
      ...cluster.features.map(({ name }) => name),
      ...cluster.nodes.flatMap(({ volumes }) => volumes.map(({ name }) => name)),
    ];
    const guess = nearest(String(after), known);
    const message = `feature \`${feature.name}\` waits for \`${String(after)}\`, which is not a feature, and ${nodesWithoutVolume.map(({ name }) => `\`${name}\``).join(', ')} ${plural(nodesWithoutVolume.length, 'has', 'have')} no such volume`;

    return [
      featureFinding(cluster, feature, {
        ...byRule('feature-order'),
        message,
        hint: guess === undefined || guess === after ? undefined : `Did you mean \`${guess}\`?`,
        option: 'after',
      }),
    ];
  });
}

function hasDependencyCycle(features: readonly Feature[], start: Feature): boolean {
  const seen = new Set<Feature>();
  for (let at = featureDependency(features, start); at !== undefined; at = featureDependency(features, at)) {
    if (at === start) return true;
    if (seen.has(at)) return false;
    seen.add(at);
  }

  return false;
}

function checkNodes(cluster: LintedCluster): readonly Finding[] {
  return findingsOnNodes(cluster, ({ definition, use }) => definition.lint?.(use));
}

function checkRendered(cluster: ConfiguredCluster): readonly Finding[] {
  const [plane] = controlPlanes(cluster);
  const { pods, services } = (plane && cluster.configOf(plane)?.kubernetes) ?? cluster.network;

  return findingsOnNodes(cluster, ({ definition, use }, node) =>
    definition.lintRendered?.(use, {
      ranges: [...pods, ...services],
      isOnSubnet(network) {
        const own = parseCidr(use.cluster.subnet ?? '');
        const other = parseCidr(network);
        return own !== undefined && other !== undefined && overlaps(own, other);
      },
      taints: appliedTaints(cluster, node).filter(
        ({ key, effect }) => effect !== 'PreferNoSchedule' && key !== CONTROL_PLANE_TAINT,
      ),
    }),
  );
}

/** A finding that is identical on several nodes is reported once. */
function findingsOnNodes(
  cluster: LintedCluster,
  remarksOf: (feature: NodeFeature, node: NodeSpec) => readonly FeatureRemark[] | undefined,
): readonly Finding[] {
  const found = new Map<string, Finding>();
  for (const node of cluster.nodes) {
    for (const own of featuresOf(cluster, node)) {
      for (const remark of remarksOf(own, node) ?? []) {
        const finding = featureFinding(cluster, own.feature, remark);
        const key = `${finding.rule}\0${finding.message}`;
        // `node` would limit the finding to that node's steps, and a feature's add-on has none.
        const namesNode = finding.message.includes(`\`${node.name}\``);
        if (!found.has(key)) found.set(key, namesNode ? { ...finding, subject: node.name } : finding);
      }
    }
  }

  return [...found.values()];
}

/** Reports install options that would be silently ignored: values without a chart, or a version for an unversioned add-on. */
function checkInstallOptions(cluster: LintedCluster): readonly Finding[] {
  return installedFeatures(cluster).flatMap(({ name, addon, wants }) => {
    const hasChart = wants.manifests === undefined && (wants.chart ?? addon.chart) !== undefined;
    const unused = [
      ...(hasChart ? [] : (['values', 'repository'] as const)),
      ...(addon.version === undefined ? (['version'] as const) : []),
    ].filter((key) => wants[key] !== undefined);
    const feature = cluster.features.find((known) => known.name === name);
    if (feature === undefined || unused.length === 0) return [];

    return [
      featureFinding(cluster, feature, {
        ...byRule('feature-install'),
        message: `\`features.${name}.install\` has ${unused.map((key) => `\`${key}\``).join(' and ')}, but ${hasChart ? 'no versioned add-on' : 'no chart'} is installed`,
        hint: hasChart ? 'Remove `version`.' : 'Remove the unused keys, or specify a chart: `chart: …`.',
        option: 'install',
      }),
    ];
  });
}

const CONTAINERD_PART = '/etc/cri/conf.d/20-customization.part';

/** Reports a patch that writes the same containerd file as a feature. Two entries for that file prevent the node from booting. */
function checkContainerd(cluster: ConfiguredCluster): readonly Finding[] {
  return cluster.nodes.flatMap((node) => {
    // From Talos 1.14 on, features write a document of their own.
    if (isAtLeastMinor(node.talos, '1.14')) return [];

    const writers = containerdWriters(cluster, node);
    if (writers.length === 0 || cluster.configOf(node) === undefined) return [];

    return cluster.patchesOf(node).documents.flatMap((document) =>
      listAt(document.value, 'machine', 'files').flatMap((file, index) => {
        if (valueAt(file, 'path') !== CONTAINERD_PART) return [];

        const content = valueAt(file, 'content');
        if (typeof content !== 'string' || !isRendered(cluster, node, content.split('${')[0] ?? '')) return [];

        const where = document.place(['machine', 'files', index]);
        return [
          {
            ...byRule('cri-reserved'),
            message: `a patch of \`${node.name}\` writes ${CONTAINERD_PART}, which feature \`${writers.join('`, `')}\` writes as well. With both entries, the node does not boot`,
            hint: 'Remove either the patch or the feature.',
            node: node.name,
            where,
          } satisfies Finding,
        ];
      }),
    );
  });
}

const OLD_CRI_PLUGIN = 'io.containerd.grpc.v1.cri';

/** containerd 2 uses config version 3, and silently ignores the tables of the old CRI plugin. */
function checkObsoleteCriTables(cluster: ConfiguredCluster): readonly Finding[] {
  const found = new Map<string, Finding>();
  for (const node of cluster.nodes) {
    for (const { place, text } of containerdTexts(cluster, node)) {
      if (!withOpenedTexts(cluster, text).includes(OLD_CRI_PLUGIN)) continue;
      if (cluster.configOf(node)?.mentions(OLD_CRI_PLUGIN) !== true) continue;

      const message =
        'a patch sets tables of `io.containerd.grpc.v1.cri`, the CRI plugin of containerd 1. containerd 2 silently ignores them';
      const hint =
        'Write `io.containerd.cri.v1.runtime` (containerd, runtimes) and `io.containerd.cri.v1.images` (images, snapshotter).';
      found.set(JSON.stringify(place), {
        ...byRule('cri-fragment'),
        message,
        hint,
        where: place,
      });
    }
  }

  return [...found.values()];
}

function containerdTexts(
  cluster: LintedCluster,
  node: NodeSpec,
): readonly { readonly place: Finding['where']; readonly text: string }[] {
  return cluster.patchesOf(node).documents.flatMap((document) => {
    if (document.kind === 'CRICustomizationConfig')
      return [{ place: document.place(['content']), text: String(valueAt(document.value, 'content')) }];
    return listAt(document.value, 'machine', 'files').flatMap((file, index) =>
      String(valueAt(file, 'path')).startsWith('/etc/cri/')
        ? [{ place: document.place(['machine', 'files', index]), text: String(valueAt(file, 'content')) }]
        : [],
    );
  });
}

function containerdWriters(cluster: LintedCluster, node: NodeSpec): readonly string[] {
  // Features with service configs can be skipped, because no feature that configures containerd has secrets.
  return featuresOf(cluster, node)
    .filter(({ definition, use }) => definition.serviceConfigs === undefined && hasContainerd(definition.config?.(use)))
    .map(({ feature }) => feature.name);
}

function hasContainerd(config: { readonly containerd?: unknown } | undefined): boolean {
  return config?.containerd !== undefined;
}

function featureFinding(cluster: Cluster, feature: Feature, remark: FeatureRemark): Finding {
  const { severity, rule, message, hint, option } = remark;
  const paths = [
    ['features', feature.name],
    ...Object.keys(feature.ofNodes ?? {}).map((node) => ['nodes', node, 'features', feature.name]),
  ];

  return findingAt(
    cluster,
    { severity, rule, message, hint },
    ...(option === undefined ? [] : paths.map((path) => [...path, option])),
    ...paths,
  );
}
