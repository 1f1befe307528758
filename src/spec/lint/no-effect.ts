/** Detects keys that have no effect because of another key. The file still works, but editing such a key changes nothing. */
import { findFeature } from '../../catalog/features/features.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import type { Cluster, NodeSpec } from '../model.ts';
import { featureDependency } from '../node-features.ts';
import { volumesToRender } from '../node-volumes.ts';
import type { Path } from '../tree.ts';
import { findingAt, type LintRule } from './rule.ts';

export const noEffectRule: LintRule = {
  name: 'no key makes another key ineffective',
  check: (cluster) => [
    ...cluster.nodes.flatMap((node) =>
      noEffectFindings(cluster, ['nodes', node.name], ineffectiveKeys(cluster, node), node.name),
    ),
    ...noEffectFindings(
      cluster,
      [],
      [...gitOpsKeysWithoutRepo(cluster), ...unusedVolumeDependencies(cluster), ...unusedChartRepositories(cluster)],
    ),
  ],
};

interface IneffectiveKeys {
  /** Only the paths that the file sets are reported. */
  readonly paths: readonly Path[];
  readonly why: string;
}

function noEffectFindings(
  cluster: Cluster,
  under: Path,
  ineffective: readonly IneffectiveKeys[],
  node?: string,
): readonly Finding[] {
  return ineffective.flatMap(({ paths, why }) =>
    paths
      .filter((path) => cluster.originOf([...under, ...path]) !== undefined)
      .map((path) => {
        const message = `\`${path.join('.')}\` has no effect${node === undefined ? '' : ` on \`${node}\``}: ${why}`;
        const problem = { ...byRule('no-effect'), message, hint: 'Remove the key.' } as const;
        return findingAt(cluster, { ...problem, node }, [...under, ...path]);
      }),
  );
}

function ineffectiveKeys({ network, originOf }: Cluster, node: NodeSpec): readonly IneffectiveKeys[] {
  const ineffective: IneffectiveKeys[] = [];
  if (node.address.kind !== 'static' && node.gateway !== network.gateway)
    ineffective.push({ paths: [['gateway']], why: 'a gateway applies only to a static `address`' });

  if (node.hasUnmanagedLinks === true) {
    const carriesVip = node.role === 'controlplane' && network.vip !== undefined;
    const paths = [...(node.links.length > 0 ? [['links']] : []), ...(carriesVip ? [] : [['link']])];
    ineffective.push({ paths, why: 'with an `unmanaged` address Ichor configures no link' });
  }

  if (node.install.disk === undefined && originOf(['nodes', node.name, 'install', 'disk']) !== undefined)
    ineffective.push({ paths: [['install', 'device']], why: '`install.disk` already selects the disk' });

  for (const { name, kind, disk } of node.volumes) {
    if (kind !== 'existing') continue;
    const selects = Object.keys(disk).some((key) => key !== 'match');
    const keys = ['size', 'minSize', 'maxSize', 'grow', 'filesystem', 'encryption', ...(selects ? ['disk'] : [])];
    const why = 'an existing volume is mounted as it is, and found by its partition label or by `disk: {match: …}`';
    ineffective.push({ paths: keys.map((key) => ['volumes', name, key]), why });
  }

  return ineffective;
}

function gitOpsKeysWithoutRepo(cluster: Cluster): readonly IneffectiveKeys[] {
  return Object.entries(gitOpsOf(cluster))
    .filter(([, { repo, checkout }]) => repo === undefined && checkout === undefined)
    .map(([tool]) => ({
      paths: ['path', 'revision', 'credentials'].map((key) => ['gitops', tool, key]),
      why: 'without `repo` the GitOps tool has no repository to sync',
    }));
}

function unusedChartRepositories(cluster: Cluster): readonly IneffectiveKeys[] {
  const { cni } = cluster.network;
  const mirrors = [
    { key: ['network', 'cni', 'cilium'], mirror: cni.kind === 'none' ? cni.install?.mirror : undefined },
    { key: ['gitops', 'argocd'], mirror: gitOpsOf(cluster).argocd?.mirror },
  ];

  return mirrors
    .filter(({ mirror }) => mirror?.chart?.includes('/') === true)
    .map(({ key }) => ({ paths: [[...key, 'repository']], why: '`chart` is a path or a URL' }));
}

function unusedVolumeDependencies({ features, nodes }: Cluster): readonly IneffectiveKeys[] {
  return features.flatMap((feature) => {
    const lookup = findFeature(feature.name);
    const isVolume = nodes.some((node) => volumesToRender(node).some(({ name }) => name === feature.options['after']));
    if (!isVolume || featureDependency(features, feature) !== undefined) return [];
    if (lookup.kind === 'unknown' || lookup.definition.gate !== undefined) return [];

    const owners = [[], ...Object.keys(feature.ofNodes ?? {}).map((node) => ['nodes', node])];
    const paths = owners.map((owner) => [...owner, 'features', feature.name, 'after']);
    return [{ paths, why: 'no part of this feature waits for a volume' }];
  });
}
