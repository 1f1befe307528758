/** Separates the `$patch: delete` directives of a patch document from the content to merge (`configloader/internal/decoder/delete.go`). */
import { IchorError } from '../../base/errors.ts';
import { entryOf, resolveAlias } from '../yaml/node.ts';
import type { MapEntry, MapNode, SequenceNode, YamlNode } from '../yaml/node.ts';

/** The target of one `$patch: delete`. */
export interface DeleteSelector {
  readonly kind: 'selector';
  /** The path to delete, or empty to delete the whole document. List indexes are written as `[0]`. */
  readonly path: readonly string[];
  readonly apiVersion: string;
  /** `v1alpha1` for the document without kind. */
  readonly documentKind: string;
  /** The target document's name. Empty if the patch gives none. */
  readonly name: string;
  /** The key and value that identify a list element. */
  readonly key: string;
  readonly value: string;
}

export interface FoundDeletes {
  readonly selectors: readonly DeleteSelector[];
  /** The patch document without its delete directives. Undefined if nothing is left to merge. */
  readonly rest: YamlNode | undefined;
}

export function findDeletes(document: YamlNode): FoundDeletes {
  if (!holdsDelete(document)) return { selectors: [], rest: hasNothingToMerge(document) ? undefined : document };
  const search = new Search(document);
  const rest = search.run();
  return { selectors: search.found, rest: rest === undefined || hasNothingToMerge(rest) ? undefined : rest };
}

class Search {
  readonly found: DeleteSelector[] = [];
  #root: YamlNode;

  constructor(document: YamlNode) {
    this.#root = document;
  }

  run(): YamlNode | undefined {
    return this.#visit(this.#root, [], false, (node) => {
      this.#root = node;
    });
  }

  /** Returns undefined if the node is removed. `replace` keeps the root up to date, because selectors read their document's identity from it. */
  #visit(
    node: YamlNode,
    path: readonly string[],
    isInList: boolean,
    replace: (node: YamlNode) => void,
  ): YamlNode | undefined {
    if (node.kind === 'map') return this.#visitMap(node, path, isInList, replace);
    return node.kind === 'seq' ? this.#visitList(node, path, replace) : node;
  }

  #visitMap(
    map: MapNode,
    path: readonly string[],
    isInList: boolean,
    replace: (node: YamlNode) => void,
  ): YamlNode | undefined {
    const entries = [...map.entries];
    const current = (): MapNode => ({ ...map, entries: [...entries] });

    for (let index = 0; index < entries.length; index += 1) {
      const entry = entries[index];
      if (entry === undefined) break;

      const key = keyText(entry);
      if (isDelete(key, entry.value)) {
        this.#select(current(), path, isInList);
        return undefined;
      }

      const inner = this.#visit(entry.value, [...path, key], false, (node) => {
        entries[index] = { key: entry.key, value: node };
        replace(current());
      });
      if (inner !== undefined) {
        entries[index] = { key: entry.key, value: inner };
        continue;
      }

      entries.splice(index, 1);
      replace(current());
      if (entries.length === 0) return undefined;

      index -= 1;
    }

    return current();
  }

  #visitList(list: SequenceNode, path: readonly string[], replace: (node: YamlNode) => void): YamlNode | undefined {
    const items = [...list.items];
    for (let index = 0; index < items.length; index += 1) {
      const item = items[index];
      if (item === undefined) break;

      const inner = this.#visit(item, [...path, `[${index}]`], true, (node) => {
        items[index] = node;
        replace({ ...list, items: [...items] });
      });
      if (inner !== undefined) {
        items[index] = inner;
        continue;
      }

      items.splice(index, 1);
      replace({ ...list, items: [...items] });
      if (items.length === 0) return undefined;

      index -= 1;
    }

    return { ...list, items };
  }

  #select(map: MapNode, path: readonly string[], isInList: boolean): void {
    if (isInList) {
      const first = map.entries.find((entry) => !isDelete(keyText(entry), entry.value));
      if (first === undefined)
        throw deleteError(`the patch does not identify which element of ${path.join('.')} to delete`);
      this.found.push(this.#selector(path, keyText(first), scalarText(first.value)));
      return;
    }

    // Talos crashes on an empty key, and then treats the patch as invalid.
    if (path.includes('')) throw deleteError('a parent key is empty or not a string');
    if (path.some((step) => step.startsWith('[')))
      throw deleteError(`a key inside a list element cannot be deleted (${path.join('.')})`);

    this.found.push(this.#selector(path, '', ''));
  }

  #selector(path: readonly string[], key: string, value: string): DeleteSelector {
    const root = this.#root;
    if (root.kind !== 'map') throw deleteError('a document must be a map');

    const apiVersion = directText(root, 'apiVersion');
    const kind = directText(root, 'kind');
    if (path.length === 0 && (apiVersion === undefined || kind === undefined)) {
      throw deleteError(
        'the document to delete has no apiVersion or no kind; the document without kind cannot be deleted whole',
      );
    }

    const hasBoth = (apiVersion ?? '') !== '' && (kind ?? '') !== '';
    const hasNone = (apiVersion ?? '') === '' && (kind ?? '') === '';
    if (!hasBoth && !hasNone) throw deleteError('apiVersion and kind must both be set');

    return {
      kind: 'selector',
      path,
      apiVersion: apiVersion ?? '',
      documentKind: hasNone ? 'v1alpha1' : (kind ?? ''),
      name: directText(root, 'name') ?? '',
      key,
      value,
    };
  }
}

/** True if the node contains a delete directive. Like `#visit`, this does not follow aliases. */
function holdsDelete(node: YamlNode): boolean {
  if (node.kind === 'seq') return node.items.some(holdsDelete);
  return (
    node.kind === 'map' &&
    node.entries.some((entry) => isDelete(keyText(entry), entry.value) || holdsDelete(entry.value))
  );
}

function isDelete(key: string, value: YamlNode): boolean {
  return key === '$patch' && value.kind === 'scalar' && value.text === 'delete';
}

function keyText({ key }: MapEntry): string {
  return key.kind === 'scalar' ? key.text : '';
}

function scalarText(node: YamlNode): string {
  return node.kind === 'scalar' ? node.text : '';
}

function directText(root: MapNode, key: string): string | undefined {
  const value = entryOf(root, key);
  return value === undefined ? undefined : scalarText(value);
}

/** True if the document has no content to merge besides `version`, `kind` and `name`. */
function hasNothingToMerge(node: YamlNode): boolean {
  const root = resolveAlias(node);
  if (root.kind !== 'map') return false;
  return root.entries.every(
    (entry) => entry.value.kind === 'scalar' && ['version', 'kind', 'name'].includes(keyText(entry)),
  );
}

function deleteError(why: string): IchorError {
  return new IchorError('invalid-input', `$patch: delete: ${why}`);
}
