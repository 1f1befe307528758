/** Detects conflicts between a node's patches, or between a patch and the spec, before the config reaches Talos. */
import type { SourcePosition } from '../../base/errors.ts';
import { groupBy } from '../../base/node-names.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import { mapAt, valueAt, type PatchDocument } from '../patch-facts.ts';
import { unfilledFinding, findUnfilledValues, type UnfilledValue } from '../unfilled.ts';
import {
  findingIn,
  isRendered,
  type ConfigRule,
  type ConfiguredCluster,
  type LintedCluster,
  type LintRule,
} from './rule.ts';

export const patchRules: readonly LintRule[] = [
  { name: 'every patch can be read', check: (cluster) => onEachNode(cluster, checkReadable) },
  { name: 'no patch is repeated', check: (cluster) => onEachNode(cluster, checkRepeated) },
];

export const etcdArgumentRule: ConfigRule = {
  name: 'etcd has the same arguments on all members',
  check: checkEtcdArguments,
};

export const evictionRule: ConfigRule = {
  name: 'evictionHard is given in full',
  check: (cluster) => cluster.nodes.flatMap((node) => checkEviction(cluster, node)),
};

export const unfilledRule: ConfigRule = { name: 'no ${…} and no empty value is left', check: checkUnfilled };

function onEachNode(
  cluster: LintedCluster,
  check: (cluster: LintedCluster, node: NodeSpec) => readonly Finding[],
): readonly Finding[] {
  return cluster.nodes.flatMap((node) => check(cluster, node));
}

function checkReadable(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const encrypted = cluster.patchesOf(node).documents.flatMap((document) => {
    if (valueAt(document.value, 'sops', 'mac') === undefined) return [];

    const where = document.place(['sops']);
    const message =
      'this patch file is encrypted by SOPS. Ichor does not decrypt patches, so Talos would get the ciphertext';
    const hint =
      'Keep the patch readable with `${NAME}` for each secret, and declare the secret’s source under `variables`: `NAME: {sops: "FILE#KEY"}`.';

    return [{ ...byRule('patch-encrypted'), message, hint, where } satisfies Finding];
  });
  const broken = cluster.patchesOf(node).broken.map(
    ({ why, hint, where }) =>
      ({
        ...byRule('patch-unreadable'),
        message: `a patch cannot be read: ${why}`,
        hint,
        where,
      }) satisfies Finding,
  );

  return [...broken, ...encrypted];
}

/** Talos concatenates lists, so a repeated patch duplicates every address, route and argument in it. */
function checkRepeated(cluster: LintedCluster, node: NodeSpec): readonly Finding[] {
  const first = new Map<string, PatchDocument>();
  return cluster.patchesOf(node).documents.flatMap((document) => {
    if (!holdsList(document.value)) return [];

    const text = JSON.stringify(document.value, (_key, value: unknown) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    const other = first.get(text);
    if (other === undefined) {
      first.set(text, document);
      return [];
    }

    const where = document.place([]);
    const message = `\`${node.name}\` has this patch twice (also at ${placeText(other.place([]))}). Talos appends lists, so each list item appears twice`;
    const hint =
      'Keep one copy of the patch, at the level that covers all machines that need it: cluster, class or node.';

    return [
      {
        ...byRule('patch-repeated'),
        message,
        hint,
        node: node.name,
        where,
      } satisfies Finding,
    ];
  });
}

function holdsList(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return typeof value === 'object' && value !== null && Object.values(value).some(holdsList);
}

/** Unfilled placeholders and empty values would reach Talos unchanged. */
function checkUnfilled(cluster: ConfiguredCluster): readonly Finding[] {
  // Cache the results, because most documents are shared by many nodes.
  const known = new Map<PatchDocument, readonly UnfilledValue[]>();
  const allowedLiterals = [
    ...(cluster.literal ?? []),
    ...Object.keys(cluster.variables ?? {}).map((name) => `\${${name}}`),
  ];

  return cluster.nodes.flatMap((node) =>
    cluster.patchesOf(node).documents.flatMap((document) => {
      const found = known.get(document) ?? findUnfilledValues(document.value, allowedLiterals);
      known.set(document, found);
      return found
        .filter(({ text }) => isRendered(cluster, node, text))
        .map((one) => unfilledFinding(one, node.name, document.place(one.path)));
    }),
  );
}

const EVICTION_SIGNALS = ['memory.available', 'nodefs.available', 'nodefs.inodesFree', 'imagefs.available'];

/** Warns about a partial `evictionHard`, because that map replaces all of the kubelet's default thresholds. */
function checkEviction(cluster: ConfiguredCluster, node: NodeSpec): readonly Finding[] {
  const merged = cluster.configOf(node)?.kubernetes.parts.kubelet.config ?? {};
  const thresholds = mapAt(merged, 'evictionHard');
  if (merged['mergeDefaultEvictionSettings'] === true || Object.keys(thresholds).length === 0) return [];

  return cluster.patchesOf(node).documents.flatMap((document) => {
    const path =
      document.kind === 'KubeletConfig'
        ? ['config', 'evictionHard']
        : ['machine', 'kubelet', 'extraConfig', 'evictionHard'];
    const written = mapAt(document.value, ...path);
    const missing = EVICTION_SIGNALS.filter((signal) => thresholds[signal] === undefined);
    if (Object.keys(written).length === 0 || missing.length === 0) return [];

    const where = document.place(path);
    const message = `\`evictionHard\` of \`${node.name}\` replaces all defaults of the kubelet, so ${missing.join(', ')} would have no limit`;

    return [
      {
        ...byRule('eviction-incomplete'),
        message,
        hint: `Set all of ${EVICTION_SIGNALS.join(', ')}, or \`mergeDefaultEvictionSettings: true\`.`,
        node: node.name,
        where,
      } satisfies Finding,
    ];
  });
}

function checkEtcdArguments(cluster: ConfiguredCluster): readonly Finding[] {
  const members = controlPlanes(cluster).flatMap((node) => {
    const args = cluster.configOf(node)?.etcdValues;
    return args === undefined ? [] : { node, args: new Map(Object.entries(args)) };
  });
  const names = new Set(members.flatMap(({ args }) => [...args.keys()]));

  return [...names].flatMap((name) => {
    const groups = groupBy(members, ({ args }) => (args.has(name) ? JSON.stringify(args.get(name)) : 'not set'));
    const node = members.find(({ args }) => args.has(name))?.node;
    if (groups.size < 2 || node === undefined) return [];

    const values = [...groups].map(([value, group]) => `${value} on ${group.map((one) => one.node.name).join(', ')}`);
    const problem = {
      ...byRule('etcd-args-differ'),
      message: `etcd argument \`${name}\` differs between members: ${values.join('; ')}`,
      hint: 'Set the argument in a class patch that all control planes share.',
    };
    const config = [
      ['cluster', 'etcd', 'extraArgs', name],
      ['extraArgs', name],
    ];
    const spec = [['nodes', node.name, 'patches']];

    return [findingIn(cluster, problem, { node, config, kinds: ['v1alpha1', 'EtcdMemberConfig'], spec })];
  });
}

function placeText(where: SourcePosition | undefined): string {
  return where === undefined ? 'another patch' : `${where.file}:${where.line}`;
}
