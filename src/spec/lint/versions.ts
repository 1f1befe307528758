/** Checks version compatibility: Kubernetes with Talos, and nodes with control planes. */
import { compareVersions, isAtLeastMinor, minorOf, parseVersion } from '../../catalog/version.ts';
import {
  lintKubernetes,
  OLDEST,
  recommendedRelease,
  stallsWithIsolation,
  versionAdvice,
} from '../../catalog/versions.ts';
import { byRule, type RuleId } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster, type LintedCluster, type LintRule } from './rule.ts';
import { patchesMention } from '../patched.ts';

export const versionRules: readonly LintRule[] = [
  { name: 'the Talos version supports the Kubernetes version', check: checkKubernetes },
  { name: 'Ichor supports the Talos version, and it has no known problem', check: checkTalos },
  { name: 'no node is ahead of the control planes', check: checkSkew },
];

export const releaseRules: readonly ConfigRule[] = [
  { name: 'no setting triggers a known defect of its Talos release', check: checkIsolation },
];

function checkIsolation(cluster: ConfiguredCluster): readonly Finding[] {
  const node = cluster.nodes.find(
    (one) => stallsWithIsolation(one.talos) && cluster.configOf(one)?.host.isolatesWorkloads === true,
  );
  if (node === undefined) return [];

  const problem = {
    severity: 'warning',
    rule: 'talos-known-bad',
    message: `Talos ${node.talos}: with workload isolation, which new nodes get, containerd restarts for 1 to 3 minutes at each boot`,
    hint: `Use v1.14.2 or later, such as ${recommendedRelease('1.14')}.`,
  } as const;

  return [
    findingAt(cluster, { ...problem, ...nodeIfOverridden(cluster, node) }, ['nodes', node.name, 'talos'], ['talos']),
  ];
}

/** The first node for each distinct key, so that a version problem is reported once. */
function firstNodePerKey(cluster: LintedCluster, key: (node: NodeSpec) => string): readonly NodeSpec[] {
  const first = new Map<string, NodeSpec>();
  for (const node of cluster.nodes) if (!first.has(key(node))) first.set(key(node), node);
  return [...first.values()];
}

function checkKubernetes(cluster: LintedCluster): readonly Finding[] {
  return firstNodePerKey(cluster, (node) => `${node.talos} ${node.kubernetes}`).flatMap((node) =>
    lintKubernetes(node.talos, node.kubernetes).map(({ severity, rule, message, hint }) =>
      findingAt(
        cluster,
        { severity, rule, message, hint, ...nodeIfOverridden(cluster, node) },
        ['nodes', node.name, 'kubernetes'],
        ['kubernetes'],
      ),
    ),
  );
}

function checkTalos(cluster: LintedCluster): readonly Finding[] {
  return firstNodePerKey(cluster, (node) => node.talos).flatMap((node) => {
    const at = (problem: Pick<Finding, 'severity' | 'rule' | 'message' | 'hint'>): Finding =>
      findingAt(cluster, { ...problem, ...nodeIfOverridden(cluster, node) }, ['nodes', node.name, 'talos'], ['talos']);
    const old = isAtLeastMinor(node.talos, OLDEST.minor)
      ? []
      : [
          at({
            ...byRule('talos-too-old'),
            message: `Talos ${node.talos} is older than Ichor supports (${OLDEST.minor} and later)`,
            hint: 'Upgrade Talos one minor at a time with talosctl first. `ichor check` prints each release with its installer.',
          }),
        ];

    return [
      ...old,
      // Only a warning: upgrades refuse a known-bad version, but clusters already on it must stay manageable.
      ...versionAdvice(node.talos, (setting) => usesSetting(cluster, setting)).map(
        ({ severity, rule, message, hint }) =>
          at({
            severity: severity === 'error' ? 'warning' : severity,
            rule,
            message,
            hint,
          }),
      ),
    ];
  });
}

function usesSetting({ features, nodes }: LintedCluster, setting: RegExp): boolean {
  return features.some(({ name }) => setting.test(name)) || nodes.some((node) => patchesMention(node, setting));
}

function nodeIfOverridden(cluster: LintedCluster, node: NodeSpec): { readonly node?: string } {
  return node.talos === cluster.talos && node.kubernetes === cluster.kubernetes ? {} : { node: node.name };
}

/** The number of minors that a kubelet may lag behind the API server (Kubernetes version skew policy). */
const MAX_KUBELET_SKEW = 3;

function checkSkew(cluster: LintedCluster): readonly Finding[] {
  const planes = controlPlanes(cluster).map(({ kubernetes }) => kubernetes);
  const oldest = planes.toSorted(compareVersions)[0];
  const newest = planes.toSorted(compareVersions).at(-1);
  if (oldest === undefined || newest === undefined) return [];

  return cluster.nodes.flatMap((node) => {
    const at = (severity: Finding['severity'], rule: RuleId, why: string): Finding => {
      const message = `\`${node.name}\` runs Kubernetes ${node.kubernetes}, ${why}`;
      return findingAt(cluster, { severity, rule, message, node: node.name }, ['nodes', node.name, 'kubernetes']);
    };
    if (compareVersions(minorOf(node.kubernetes), minorOf(oldest)) > 0)
      return [
        at(
          'error',
          'kubelet-ahead',
          `ahead of the control plane's ${oldest}: a kubelet must not be newer than the API server`,
        ),
      ];

    const behind = parseVersion(newest).minor - parseVersion(node.kubernetes).minor;
    if (behind <= MAX_KUBELET_SKEW) return [];

    const why = `${behind} minors behind the control plane's ${newest}: Kubernetes supports kubelets that are up to ${MAX_KUBELET_SKEW} minors older`;
    return [at('warning', 'kubelet-behind', why)];
  });
}
