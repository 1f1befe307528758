/** Lists the values of a YAML or JSON text as they are written, encrypted or not. Unlike the reader of SOPS files, it refuses no text. */
import { isAlias, isMap, isScalar, isSeq, type Document, type YAMLMap } from 'yaml';
import { readYamlDocuments, YAML_LIMITS } from '../base/yaml-text.ts';
import { isEncryptedText } from './sops/cipher.ts';

export interface WrittenValue {
  /** Without the indices of lists, as in SOPS. */
  readonly path: readonly string[];
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** The `name` beside a `value`, as in a container's `env`. */
  readonly variable?: string;
}

/** A document, or an item of a Kubernetes List. */
export interface WrittenObject {
  /** `object` is any Kubernetes object but a Secret. */
  readonly kind: 'bundle' | 'secret' | 'object' | 'values';
  readonly name: string;
  /** Without empty values and the `sops` block. */
  readonly values: readonly WrittenValue[];
}

/** A malformed document counts as far as it can be read, unless it is a template. */
export function writtenObjects(text: string): readonly WrittenObject[] {
  return readYamlDocuments(text).flatMap((document) => {
    const { contents, errors, range } = document;
    if (!isMap(contents) || (errors.length > 0 && text.slice(range[0], range[2]).includes('{{'))) return [];

    const items = /List$|^ENC\[/.test(String(contents.get('kind'))) ? contents.get('items') : undefined;
    const maps: readonly unknown[] = isSeq(items) ? items.items : [contents];

    return maps.filter(isMap).map((map) => {
      const values = valuesOf(document, map, [], 0);
      const name = values.find(({ path }) => path.join('.') === 'metadata.name')?.text;
      return { kind: kindOf(map), name: name === undefined || isEncryptedText(name) ? '(unnamed)' : name, values };
    });
  });
}

/** True if every document is a well-formed map, or empty. */
export function isYamlMaps(text: string): boolean {
  return readYamlDocuments(text).every(
    ({ contents, errors }) => errors.length === 0 && (isScalar(contents) ? contents.value === null : !isSeq(contents)),
  );
}

/** The value of a Secret's key. Binary data stays in base64, so that it cannot resemble a placeholder by chance. */
export function decodedText({ path, text }: WrittenValue): string {
  const plain = path[0] === 'data' ? Buffer.from(text, 'base64').toString() : text;
  return plain === '' || plain.includes('\uFFFD') ? text : plain;
}

function kindOf(map: YAMLMap): WrittenObject['kind'] {
  if (map.has('trustdinfo') && map.has('certs')) return 'bundle';
  const kind = map.get('kind');
  if (typeof kind !== 'string') return 'values';
  const maybeSecret = isEncryptedText(kind) && (map.has('data') || map.has('stringData'));
  return kind === 'Secret' || maybeSecret ? 'secret' : 'object';
}

function valuesOf(document: Document, node: unknown, path: readonly string[], depth: number): readonly WrittenValue[] {
  if (depth > YAML_LIMITS.levels || path[0] === 'sops') return [];

  const below = (child: unknown, at = path): readonly WrittenValue[] => valuesOf(document, child, at, depth + 1);
  // Only a document without errors is known to expand within the limits.
  if (isAlias(node)) return document.errors.length === 0 ? below(node.resolve(document)) : [];
  if (isSeq(node)) return node.items.flatMap((item) => below(item));
  if (isMap(node))
    return node.items.flatMap(({ key, value }) => {
      const name = isScalar(key) ? String(key.source) : '';
      const variable = name === 'value' ? node.get('name') : undefined;
      const found = below(value, name === '<<' ? path : [...path, name]);
      return typeof variable === 'string' ? found.map((one) => ({ ...one, variable })) : found;
    });

  if (!isScalar(node) || node.value === null || !node.source) return [];

  const [start = 0, end = 0] = node.range ?? [];
  return [{ path, text: node.source, start, end }];
}
