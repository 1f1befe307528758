/** Checks that the file uses references for secrets. A plaintext secret is an error, and is never shown. */
import { addonInstallOptions } from '../../catalog/features/addon.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { secretFieldsIn } from '../../talos/settings/secret-fields.ts';
import type { Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import type { Feature, NodeSpec } from '../model.ts';
import { createPatchReader, isRecord, type PatchDocument } from '../patch-facts.ts';
import { parseSecretReference, SECRET_HINT } from '../secret-reference.ts';
import type { Path } from '../tree.ts';
import { findingAt, type LintedCluster, type LintRule } from './rule.ts';
import {
  isReferenceText,
  findSecretsByPattern,
  isSecretKey,
  isSecretVariable,
  isSecretWord,
} from '../../base/secret-guesses.ts';
import { bootstrapCharts } from '../bootstrap/roles.ts';
import { configValues } from '../../talos/config-values.ts';

export const secretRules: readonly LintRule[] = [
  { name: 'secrets are references', check: checkSpec },
  { name: 'patches hold no secrets', check: checkPatches },
  { name: 'chart values contain no secrets', check: checkValues },
  { name: 'URLs contain no credentials', check: checkAddresses },
];

function checkSpec(cluster: LintedCluster): readonly Finding[] {
  const found: Finding[] = [];
  for (const { name, options, ofNodes = {} } of cluster.features) {
    found.push(...plaintextSecretFindings(cluster, withoutValues(options), ['features', name]));
    for (const [node, own] of Object.entries(ofNodes))
      found.push(...plaintextSecretFindings(cluster, withoutValues(own), ['nodes', node, 'features', name]));
  }

  for (const [tool, wants] of Object.entries(cluster.gitops ?? {})) {
    const { values: _, ...own } = isRecord(wants) ? wants : {};
    found.push(...plaintextSecretFindings(cluster, own, ['gitops', tool]));
  }

  for (const node of cluster.nodes)
    found.push(...plaintextSecretFindings(cluster, node.power?.written, ['nodes', node.name, 'power']));
  return found;
}

/** Omits the chart values, which `checkValues` checks. */
function withoutValues({ install, ...others }: Feature['options']): Feature['options'] {
  if (!isRecord(install)) return others;
  const { values: _, ...own } = install;
  return { ...others, install: own };
}

function plaintextSecretFindings(cluster: LintedCluster, value: unknown, path: Path): readonly Finding[] {
  if (typeof value === 'string') return embeddedSecretFindings(cluster, value, path);
  if (Array.isArray(value))
    return value.flatMap((item, index) => plaintextSecretFindings(cluster, item, [...path, index]));
  if (!isRecord(value) || parseSecretReference(value, cluster.file) !== undefined) return [];

  return Object.entries(value).flatMap(([key, item]) => {
    const here = [...path, key];
    if (!isSecretKey(key) || !isLiteralValue(item)) return plaintextSecretFindings(cluster, item, here);
    const message = `\`${here.join('.')}\` is in the cluster file as plain text`;
    return [findingAt(cluster, { severity: 'error', rule: 'secret-as-text', message, hint: SECRET_HINT }, here)];
  });
}

/** True for a non-empty string or a number. Numbers count because YAML parses an unquoted all-digit password as a number. */
function isLiteralValue(value: unknown): boolean {
  return (typeof value === 'string' && value !== '') || typeof value === 'number' || typeof value === 'bigint';
}

/**
 * Warns about credentials in URLs and kernel arguments. These keys do not support secret references, so anyone who reads the cluster file can
 * see the credentials.
 */
function checkAddresses(cluster: LintedCluster): readonly Finding[] {
  const { cni } = cluster.network;
  const { manifests = [], chart, mirror } = (cni.kind === 'none' ? cni.install : undefined) ?? {};
  const ofCni = [
    ...(cni.kind === 'custom' ? cni.urls : manifests),
    chart?.name ?? '',
    chart?.repository ?? '',
    mirror?.chart ?? '',
    mirror?.repository ?? '',
  ];

  return [
    ...bootstrapCharts(cluster).flatMap((item) =>
      [item.chart ?? '', item.repository ?? '', ...(item.manifests ?? [])].flatMap((url) =>
        embeddedSecretFindings(cluster, url, item.path),
      ),
    ),
    ...(cluster.gates ?? []).flatMap((gate) =>
      'http' in gate ? embeddedSecretFindings(cluster, gate.http, ['gates', gate.name, 'http']) : [],
    ),
    ...ofCni.flatMap((address) => embeddedSecretFindings(cluster, address, ['network', 'cni'])),
    ...cluster.nodes.flatMap(({ name, boot, image }) => [
      ...embeddedSecretFindings(cluster, boot.server ?? '', ['nodes', name, 'boot', 'server']),
      ...image.kernelArgs.flatMap((argument, index) =>
        embeddedSecretFindings(cluster, argument, ['nodes', name, 'image', 'kernelArgs', index]),
      ),
    ]),
  ];
}

function embeddedSecretFindings(cluster: LintedCluster, text: string, path: Path): readonly Finding[] {
  const [secret] = findSecretsByPattern(text);
  if (secret === undefined) return [];
  const message = `${secret.what} is in \`${path.join('.')}\` as plain text, so anyone with access to the repository can read it`;
  const hint = EMBEDDED_SECRET_HINTS[String(path[0])] ?? 'Remove the secret, or keep this file private.';
  const problem = { severity: 'warning', rule: 'secret-as-text', message, hint } as const;
  return [findingAt(cluster, path[0] === 'nodes' ? { ...problem, node: String(path[1]) } : problem, path)];
}

const EMBEDDED_SECRET_HINTS: Readonly<Record<string, string>> = {
  gitops: 'Write the secret under `credentials`, as a reference. The login for a chart goes under `chartLogins`.',
  network: 'The login for a chart goes under `chartLogins`, as a reference. Otherwise keep this file private.',
  gates: 'Use a `command` gate, which can read the secret from the environment.',
};

/** Patches are sent as written, except for `${NAME}` variables. A plaintext secret is only a warning, because many repositories are private. */
function checkPatches(cluster: LintedCluster): readonly Finding[] {
  // Cache the results, because most documents are shared by many nodes.
  const known = new Map<PatchDocument, readonly WrittenSecret[]>();
  return cluster.nodes.flatMap((node) =>
    cluster.patchesOf(node).documents.flatMap((document) => {
      const secrets = known.get(document) ?? secretsOfPatch(document);
      known.set(document, secrets);

      return secrets.map(({ what, path }) => {
        const where = document.place(path);
        const message = `${what} is in a patch as plain text, so anyone with access to the repository can read it`;
        const hint =
          'Replace the secret with `${NAME}`, and declare its source under `variables`: `NAME: {sops: "FILE#KEY"}`.';

        return {
          ...byRule('secret-in-patch'),
          message,
          hint,
          node: node.name,
          where,
        } satisfies Finding;
      });
    }),
  );
}

/** The values that `secret-in-patch` warns about, for redaction. */
export function secretsInPatches(nodes: readonly NodeSpec[]): readonly string[] {
  const documents = new Set(nodes.map(createPatchReader()).flatMap((facts) => facts.documents));
  return [...documents].flatMap(secretsOfPatch).map(({ text }) => text);
}

/** The secret fields of a rendered config, as Talos spells them: it keeps a password such as `0123456`, which a patch's reader takes for a number. */
export function secretsInConfig(config: string): readonly string[] {
  return (configValues(config) ?? [])
    .filter(isRecord)
    .flatMap((value) => secretsOfPatch({ kind: String(value['kind'] ?? 'v1alpha1'), value }))
    .flatMap(({ text, isEmbedded }) => (isEmbedded ? [] : text));
}

/** Chart values are passed on verbatim, so a plaintext secret is exposed and a reference is never resolved. */
function checkValues(cluster: LintedCluster): readonly Finding[] {
  const { cni } = cluster.network;
  const wants = cni.kind === 'none' ? cni.install : undefined;
  const all: readonly (readonly [Path, unknown])[] = [
    [['network', 'cni', wants?.product ?? '', 'values'], wants?.values],
    [['gitops', 'argocd', 'values'], gitOpsOf(cluster).argocd?.values],
    ...bootstrapCharts(cluster).map(({ path, values }) => [[...path, 'values'], values] as const),
    ...cluster.features.map(
      (feature) =>
        [
          [...featurePath(cluster, feature), 'install', 'values'],
          addonInstallOptions(feature.options)?.values,
        ] as const,
    ),
  ];
  const hint = 'Store the value in a Kubernetes Secret, and refer to that Secret in the chart values.';

  return all.flatMap(([root, values]) => [
    ...secretsIn(values, []).map(({ what, path }) => {
      const message = `${what} is in the values of a chart as plain text, so anyone with access to the repository can read it`;
      return findingAt(cluster, { ...byRule('secret-in-values'), message, hint }, [...root, ...path], root);
    }),
    ...referencesIn(values, [], cluster.file).map((path) => {
      const message = `\`${path.join('.')}\` is a reference in the values of a chart, where Ichor does not resolve references`;
      return findingAt(cluster, { ...byRule('reference-in-values'), message, hint }, [...root, ...path], root);
    }),
  ]);
}

/** The feature's path in the file. A feature may be set only on classes or nodes. */
function featurePath(cluster: LintedCluster, { name, ofNodes = {} }: Feature): Path {
  const [node] = Object.keys(ofNodes);
  const own = ['features', name];
  return node === undefined || cluster.originOf(own) !== undefined ? own : ['nodes', node, ...own];
}

/** Finds references only under secret-like keys, since `{file: …}` elsewhere may be a chart setting. */
function referencesIn(value: unknown, path: Path, file: string): readonly Path[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => referencesIn(item, [...path, index], file));
  if (!isRecord(value)) return [];

  return Object.entries(value).flatMap(([key, item]) =>
    isSecretKey(key) && parseSecretReference(item, file) !== undefined
      ? [[...path, key]]
      : referencesIn(item, [...path, key], file),
  );
}

interface WrittenSecret {
  /** Describes the secret in a message, such as `password` or "a login under `https_proxy`". */
  readonly what: string;
  readonly path: Path;
  readonly text: string;
  /** Only a part of the text is secret. */
  readonly isEmbedded?: true;
}

/** Finds secrets in the fields that Talos redacts, and in other likely fields. */
function secretsOfPatch({ kind, value }: Pick<PatchDocument, 'kind' | 'value'>): readonly WrittenSecret[] {
  const ofTalos = secretFieldsIn(kind, value).flatMap(({ path, text }) =>
    isReferenceText(text) ? [] : [{ what: `\`${path.at(-1)}\``, path, text }],
  );
  const places = new Set(ofTalos.map(({ path }) => path.join('\0')));
  return [...ofTalos, ...secretsIn(value, []).filter(({ path }) => !places.has(path.join('\0')))];
}

function secretsIn(value: unknown, path: Path): readonly WrittenSecret[] {
  if (Array.isArray(value)) return value.flatMap((item, index) => secretsIn(item, [...path, index]));
  if (isRecord(value)) return Object.entries(value).flatMap(([key, item]) => secretsIn(item, [...path, key]));
  if (!isLiteralValue(value) || isReferenceText(String(value))) return [];

  const text = String(value);
  const key = path.findLast((step) => typeof step === 'string') ?? '';
  const hasSecretName = key === path.at(-1) && (isSecretWord(key) || (path.includes('env') && isSecretVariable(key)));
  if (hasSecretName) return [{ what: `\`${key}\``, path, text }];

  const [, name = '', assigned = ''] = (path.includes('environment') && /^(\w+)=(.+)$/s.exec(text)) || [];
  if (isSecretVariable(name) && !isReferenceText(assigned)) return [{ what: `\`${name}\``, path, text: assigned }];

  const [secret] = findSecretsByPattern(text);
  return secret === undefined ? [] : [{ what: `${secret.what} under \`${key}\``, path, text, isEmbedded: true }];
}
