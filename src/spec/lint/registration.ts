/**
 * Checks worker labels and taints. Talos sets them with the kubelet's credentials, so Kubernetes' NodeRestriction rejects
 * some keys. One rejected key blocks all of that node's labels, annotations and taints, and its cordon.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveTaint } from '../../talos/effective/kubernetes.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster, type LintedCluster } from './rule.ts';

export const registrationRules: readonly ConfigRule[] = [
  {
    name: 'labels and taints are valid in Kubernetes',
    check: (cluster) => cluster.nodes.flatMap((node) => checkLabelAndTaintSyntax(cluster, node)),
  },
  {
    name: 'workers register with their taints',
    check: (cluster) => workers(cluster).flatMap((node) => checkTaints(cluster, node)),
  },
  {
    name: 'workers carry no label that a kubelet may not set',
    check: (cluster) => workers(cluster).flatMap((node) => checkLabels(cluster, node)),
  },
];

/** Kubernetes' label syntax: a key is a name with an optional domain prefix, and a value may be empty. */
const LABEL_KEY = /^([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;
const LABEL_VALUE = /^([A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?)?$/;

const KUBELET_ALLOWED_LABELS = new RegExp(
  [
    String.raw`^(beta\.)?kubernetes\.io/(arch|os)$`,
    String.raw`^kubernetes\.io/hostname$`,
    String.raw`^beta\.kubernetes\.io/instance-type$`,
    String.raw`^(topology|failure-domain\.beta)\.kubernetes\.io/(region|zone)$`,
    String.raw`^([a-z0-9.-]+\.)?(node|kubelet)\.kubernetes\.io/.`,
  ].join('|'),
);
const RESTRICTED_LABEL_DOMAINS = /(^|\.)(kubernetes|k8s)\.io\//;

const KUBELET_TAINTS = [
  ['machine', 'kubelet', 'extraConfig', 'registerWithTaints'],
  ['machine', 'kubelet', 'extraArgs', 'register-with-taints'],
  ['config', 'registerWithTaints'],
  ['extraArgs', 'register-with-taints'],
];

function workers(cluster: LintedCluster): readonly NodeSpec[] {
  return cluster.nodes.filter(({ role }) => role === 'worker');
}

function checkLabelAndTaintSyntax(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const { nodeLabels = {}, taints: all = [] } = cluster.configOf(node)?.kubernetes ?? {};
  const labels = Object.entries(nodeLabels).map(([key, value]) => ({ kind: 'labels', key, value }));
  const taints = all.map(({ key, value }) => ({ kind: 'taints', key, value }));

  return [...labels, ...taints].flatMap(({ kind, key, value }) => {
    const wrong = !LABEL_KEY.test(key)
      ? `the key ${JSON.stringify(key)}`
      : !LABEL_VALUE.test(value)
        ? `the value ${JSON.stringify(value)}`
        : undefined;
    if (wrong === undefined) return [];

    const message = `${wrong} under \`${kind}\` of \`${node.name}\` is not valid in Kubernetes: at most 63 letters, digits, -, _ and ., with a letter or digit at both ends`;
    const config = [
      ['machine', kind === 'labels' ? 'nodeLabels' : 'nodeTaints', key],
      [kind, key],
      ...(kind === 'taints' && node.taints[key] === undefined ? KUBELET_TAINTS : []),
    ];
    const spec = [
      ['nodes', node.name, kind, key],
      ['nodes', node.name],
    ];

    return [findingIn(cluster, { ...byRule('label-form'), message, node: node.name }, { node, config, spec })];
  });
}

/** True if NodeRestriction forbids a kubelet to set this label on its own Node. */
export function isRefusedToKubelets(label: string): boolean {
  return RESTRICTED_LABEL_DOMAINS.test(label) && !KUBELET_ALLOWED_LABELS.test(label);
}

function checkLabels(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const severity = 'warning';
  const rule = 'label-refused';
  const hint =
    'Use a key of your own domain, or set the label with kubectl once the node has joined. Otherwise the node runs, but Talos cannot cordon it, and `talosctl upgrade --legacy` stops there.';
  const messageFor = (label: string): string =>
    `a worker may not give itself the label ${label}. Kubernetes then rejects every update that Talos makes to the Node of \`${node.name}\` (labels, annotations and the cordon)`;

  // Labels that a later patch deletes do not reach the node.
  const labels = cluster.configOf(node)?.kubernetes.nodeLabels ?? {};
  return Object.keys(labels)
    .filter(isRefusedToKubelets)
    .map((label) => {
      const config = [
        ['machine', 'nodeLabels', label],
        ['labels', label],
      ];
      const spec = [
        ['nodes', node.name, 'labels', label],
        ['nodes', node.name],
      ];
      const problem = { severity, rule, message: messageFor(label), hint, node: node.name } as const;

      return findingIn(cluster, problem, { node, config, spec });
    });
}

/** The taints that the node's Node gets. */
export function appliedTaints(cluster: ConfiguredCluster, node: NodeSpec): readonly EffectiveTaint[] {
  const { taints = [] } = cluster.configOf(node)?.kubernetes ?? {};
  // From Talos 1.14 on, a patch and `taints:` give the same KubeNodeConfig.
  if (node.role !== 'worker' || isAtLeastMinor(node.talos, '1.14')) return taints;
  return taints.filter(({ isFromKubelet }) => isFromKubelet);
}

function checkTaints(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const { taints = [] } = cluster.configOf(node)?.kubernetes ?? {};
  // Talos leaves a taint alone that the Node already has.
  const applied = new Set(appliedTaints(cluster, node).map(({ key }) => key));
  if (taints.every(({ key }) => applied.has(key))) return [];

  const problem = {
    ...byRule('taint-refused'),
    message: `a kubelet may not change taints. Unless the Node of the worker \`${node.name}\` already has these taints, Kubernetes rejects them along with its labels and its cordon`,
    hint: 'Write the taints under `taints:`.',
    node: node.name,
  };

  return [findingIn(cluster, problem, { node, config: [['machine', 'nodeTaints']], spec: [['nodes', node.name]] })];
}
