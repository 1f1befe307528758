/**
 * Checks worker labels and taints. Talos sets them with the kubelet's credentials, so Kubernetes' NodeRestriction rejects
 * some keys. One rejected key blocks all of that node's labels, annotations and taints, and its cordon.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import type { NodeSpec } from '../model.ts';
import { listAt, mapAt, valueAt } from '../patch-facts.ts';
import {
  findingAt,
  findingIn,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
} from './rule.ts';

export const registrationRules: readonly LintRule[] = [
  {
    name: 'labels and taints are valid in Kubernetes',
    check: (cluster) => cluster.nodes.flatMap((node) => checkLabelAndTaintSyntax(cluster, node)),
  },
  {
    name: 'taints of workers are in the file, not in a patch',
    check: (cluster) => workers(cluster).flatMap((node) => checkTaints(cluster, node)),
  },
];

export const registrationConfigRules: readonly ConfigRule[] = [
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

function workers(cluster: LintedCluster): readonly NodeSpec[] {
  return cluster.nodes.filter(({ role }) => role === 'worker');
}

function checkLabelAndTaintSyntax(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const labels = Object.entries(node.labels).map(([key, value]) => ({ kind: 'labels', key, value }));
  const taints = Object.entries(node.taints).map(([key, { value = '' }]) => ({ kind: 'taints', key, value }));
  return [...labels, ...taints].flatMap(({ kind, key, value }) => {
    const wrong = !LABEL_KEY.test(key)
      ? `the key ${JSON.stringify(key)}`
      : !LABEL_VALUE.test(value)
        ? `the value ${JSON.stringify(value)}`
        : undefined;
    if (wrong === undefined) return [];
    const message = `${wrong} under \`${kind}\` of \`${node.name}\` is not valid in Kubernetes: at most 63 letters, digits, -, _ and ., with a letter or digit at both ends`;
    return [findingAt(cluster, { ...byRule('label-form'), message, node: node.name }, ['nodes', node.name, kind, key])];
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
    `a worker may not give itself the label ${label}: Kubernetes then rejects every update that Talos makes to the Node of \`${node.name}\` (labels, annotations and the cordon)`;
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

function checkTaints(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  // From Talos 1.14 on, a patch and `taints:` give the same KubeNodeConfig.
  if (isAtLeastMinor(node.talos, '1.14')) return [];
  const { documents } = cluster.patchesOf(node);
  // Talos leaves a taint alone that the Node already has.
  const registered = documents
    .flatMap(({ value }) => listAt(value, 'machine', 'kubelet', 'extraConfig', 'registerWithTaints'))
    .map((taint) => valueAt(taint, 'key'));
  return documents.flatMap((document) => {
    const path = ['machine', 'nodeTaints'];
    if (Object.keys(mapAt(document.value, ...path)).every((key) => registered.includes(key))) return [];
    const where = document.place(path);
    const message = `a kubelet may not change taints: the taints of the worker \`${node.name}\` are refused, and with them all its labels and its cordon, unless its Node has them already`;
    return [
      {
        ...byRule('taint-refused'),
        message,
        hint: 'Write the taints under `taints:`.',
        node: node.name,
        ...(where && { where }),
      } satisfies Finding,
    ];
  });
}
