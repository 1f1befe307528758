/** The `variables:` key declares secrets that patches refer to as `${NAME}`. They are not substituted until configs are rendered. */
import { visit } from 'yaml';
import { readYamlDocuments, scalarsAsWritten } from '../base/yaml-text.ts';
import type { ResolvedFeature } from './node-features.ts';
import type { NodeSpec } from './model.ts';

/** The pseudo-feature name under which variables are resolved and passed along with feature secrets. */
export const VARIABLES = 'variables';

export function variablesIn(resolved: readonly ResolvedFeature[]): ReadonlyMap<string, string> {
  const found = resolved.find(({ name }) => name === VARIABLES)?.options ?? {};
  return new Map(Object.entries(found).map(([name, value]) => [name, String(value)]));
}

/** Substitutes variables inside scalars, so that YAML syntax in a value cannot change the patch's structure. */
export function filledPatch(text: string, variables: ReadonlyMap<string, string>): string {
  if (variables.size === 0 || ![...variables.keys()].some((name) => text.includes(`\${${name}}`))) return text;

  const documents = readYamlDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten });
  if (documents.some(({ errors }) => errors.length > 0)) return text;

  for (const document of documents)
    visit(document, {
      Scalar: (_, node) => {
        if (typeof node.value !== 'string') return;
        const filled = node.value.replaceAll(/\$\{([\w.]+)\}/g, (whole, name: string) => variables.get(name) ?? whole);
        if (filled === node.value) return;
        const isWhole = /^\$\{\w+\}$/.test(node.value) && node.type === 'PLAIN';
        node.value = isWhole ? parseScalar(filled) : filled;
        delete node.source;
      },
    });

  return documents.map((document) => document.toString({ lineWidth: 0, directives: false })).join('---\n');
}

/** Fills in the `${ichor.…}` placeholders. They are not secret, so the loader fills them and every rule sees the result. */
export function withNodeValues(node: NodeSpec): NodeSpec {
  const values = new Map([
    ['ichor.node', node.name],
    ['ichor.talos', node.talos],
    ['ichor.kubernetes', node.kubernetes],
    ...(node.address.kind === 'dhcp' ? [] : [['ichor.address', node.address.ip] as const]),
  ]);
  const patches = node.patches.map((patch) =>
    patch.text.includes('${ichor.')
      ? { text: filledPatch(patch.text, values), origin: patch.origin, isOfNode: true }
      : patch,
  );

  return { ...node, patches };
}

/** Converts numbers and booleans, because `port: ${PORT}` needs a number. */
function parseScalar(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  return /^(0|[1-9]\d{0,14})$/.test(text) ? Number(text) : text;
}
