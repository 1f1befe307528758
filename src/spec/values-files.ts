/** Reads Helm values files as Helm does, and merges them in order like `helm -f a.yaml -f b.yaml`. */
import { merge } from '../base/merge.ts';
import { fieldsOf, isRecord, type Fields } from '../base/record.ts';
import { describeYamlError } from '../base/yaml-mistakes.ts';
import { withGoAliasKeys, KUBERNETES_YAML, plainYaml, readYamlDocuments } from '../base/yaml-text.ts';
import { byRule } from '../reference/rules/rules.ts';
import { originAt, type AssembleInput } from './assembly.ts';
import type { Finding } from './finding.ts';
import { valueAt } from './patch-facts.ts';
import { resolveRelativeToFile } from './secret-reference.ts';
import type { Path } from './tree.ts';

/** Where `ichor import cluster` writes Helm values, beside the cluster file. */
export const IMPORTED_VALUES_FOLDER = 'imported-values';

/** Replaces each `values` that is a path or a list with the merged map. */
export function readValuesFiles(input: AssembleInput): readonly Finding[] {
  const { document } = input;
  const installs = (owner: readonly string[], features: object = {}) =>
    Object.keys(features).map((name) => [...owner, 'features', name, 'install']);
  const paths = [
    ...['cilium', 'calico', 'chart'].map((product) => ['network', 'cni', product]),
    ['gitops', 'argocd'],
    ...installs([], document.features),
    ...Object.entries(document.nodes).flatMap(([name, { features }]) => installs(['nodes', name], features)),
  ];
  const holders: readonly { readonly path: Path; readonly holder: unknown }[] = [
    ...paths.map((path) => ({ path, holder: valueAt(document, ...path) })),
    ...(['crds', 'releases'] as const).flatMap((list) =>
      (document.bootstrap?.[list] ?? []).map((holder, index) => ({ path: ['bootstrap', list, index], holder })),
    ),
  ];
  const findings: Finding[] = [];

  for (const { path, holder } of holders) {
    if (!isRecord(holder) || holder['values'] === undefined || isRecord(holder['values'])) continue;

    const written: unknown = holder['values'];
    let values: Fields = {};

    for (const [index, item] of [written].flat().entries()) {
      const place = [...path, 'values', ...(Array.isArray(written) ? [index] : [])];
      const parts = typeof item === 'string' ? documentsOf(input, { item, place }, findings) : [fieldsOf(item)];
      for (const part of parts) values = merge(values, part);
    }

    Object.assign(holder, { values });
  }

  return findings;
}

/** Reads the documents of a values file, or with `FILE#KEY` their maps under that key. Findings never quote the file, because values may contain secrets. */
function documentsOf(
  { tree, file, readThirdPartyFile }: AssembleInput,
  { item, place }: { readonly item: string; readonly place: Path },
  findings: Finding[],
): readonly Fields[] {
  const where = originAt(tree, place)?.where;
  // A key has no dot, so `a#b.yaml` is the name of a file.
  const [, name = item, key] = /^@?(.*?)(?:#([\w-]+))?$/.exec(item) ?? [];
  const path = resolveRelativeToFile(where?.file ?? file, name);
  const none = (finding: Finding): readonly Fields[] => {
    findings.push({ where, ...finding });
    return [];
  };
  const text = readThirdPartyFile(path);
  if (text === undefined) {
    const message = `values file ${path} cannot be read: there is no such file`;
    const hint = item.startsWith(`${IMPORTED_VALUES_FOLDER}/`)
      ? 'Git ignores imported values until somebody has read them. Where the import ran, delete the .gitignore beside them, and commit them.'
      : 'The path is relative to the file that refers to it.';
    return none({ ...byRule('file-not-found'), message, hint });
  }

  // Helm takes the last value of a repeated key.
  const documents = readYamlDocuments(withGoAliasKeys(text), { ...KUBERNETES_YAML, uniqueKeys: false });
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error !== undefined) {
    const { line, column, message, hint } = describeYamlError(text, error);
    return none({ ...byRule('yaml-syntax'), message, hint, where: { file: path, line, column } });
  }

  let maps: readonly unknown[];
  try {
    maps = documents.map((document) => plainYaml(document)).filter((value) => value !== null);
  } catch {
    return none({
      ...byRule('yaml-syntax'),
      message: `values file ${path} has a merge key (\`<<\`) whose value is not a map`,
    });
  }

  if (maps.length === 0) return none({ ...byRule('empty-file'), message: `values file ${path} is empty` });
  if (!maps.every(isRecord))
    return none({ ...byRule('invalid-value'), message: `values file ${path} is not a map of values` });

  const parts = key === undefined ? maps : maps.map((map) => map[key]).filter(isRecord);
  if (parts.length > 0) return parts;

  return none({
    ...byRule('invalid-value'),
    message: `values file ${path} has no map under \`${key}\``,
    hint: 'After `#`, write a top-level key of that file.',
  });
}
