/** A document that the migration writes: it grows as fields move into it. */
import { Document as YamlDocument, isMap, isNode, isScalar, YAMLMap } from 'yaml';
import type { Document } from 'yaml';
import type { Target, TargetField } from './rule.ts';
import { isDeletionField } from './whole-config.ts';

export class NewDocument {
  isPlaced = false;
  readonly fields: TargetField[] = [];
  readonly kind: string;
  readonly #name: string | undefined;
  readonly isDelete: boolean;
  readonly #comments: string[] = [];

  constructor(target: Target) {
    this.kind = target.kind;
    this.#name = target.name;
    this.isDelete = target.isDelete === true;
  }

  get title(): string {
    return this.#name === undefined ? this.kind : `${this.kind} ${this.#name}`;
  }

  isSame(target: Target): boolean {
    return target.kind === this.kind && target.name === this.#name && (target.isDelete === true) === this.isDelete;
  }

  isOf(document: Document.Parsed): boolean {
    return document.get('kind') === this.kind && (document.get('name') ?? undefined) === this.#name && !this.isDelete;
  }

  /** A later field with the same path wins. */
  add(fields: readonly TargetField[]): void {
    for (const field of fields) {
      const at = this.fields.findIndex((other) => other.path.join('\0') === field.path.join('\0'));
      if (at < 0) this.fields.push(field);
      else this.fields[at] = field;
    }
  }

  hasField(path: readonly string[]): boolean {
    return this.fields.some((field) => field.path.join('\0') === path.join('\0'));
  }

  dropDeletions(): void {
    this.fields.splice(0, Infinity, ...this.fields.filter((field) => !isDeletionField(field)));
  }

  addComment(comment: string): void {
    this.#comments.push(comment);
  }

  text(indent: number): string {
    const head = {
      apiVersion: 'v1alpha1',
      kind: this.kind,
      ...(this.#name === undefined ? {} : { name: this.#name }),
      ...(this.isDelete ? { $patch: 'delete' } : {}),
    };
    const document = new YamlDocument(head, { version: '1.1' });
    for (const { path, value } of this.fields) setNested(document, path, value);
    if (this.#comments.length > 0) document.commentBefore = this.#comments.join('\n');
    const text = document.toString({ lineWidth: 0, indent, directives: false, flowCollectionPadding: false });

    return this.#comments.length > 0 ? text.replace(/^((?:#[^\n]*\n)+)\n/, '$1') : text;
  }
}

/** Merges a field into an existing document, whose values win. Returns the conflicting paths. */
export function mergeField(document: Document.Parsed, { path, value }: TargetField): readonly string[] {
  if (document.hasIn(path))
    return addMissing(document.getIn(path, true), isNode(value) ? value : document.createNode(value), path);
  setNested(document, path, value);
  return [];
}

function addMissing(present: unknown, added: unknown, path: readonly string[]): readonly string[] {
  if (!isMap(present) || !isMap(added)) return [path.join('.')];
  return added.items.flatMap((item) => {
    const key = isScalar(item.key) ? item.key.value : item.key;
    if (present.has(key)) return addMissing(present.get(key, true), item.value, [...path, String(key)]);
    present.items.push(item);
    return [];
  });
}

/** Creates parent maps explicitly, because the library's `setIn` would create ordered maps. */
function setNested(document: YamlDocument, path: readonly string[], value: TargetField['value']): void {
  for (let depth = 1; depth < path.length; depth += 1) {
    const parentPath = path.slice(0, depth);
    if (!isMap(document.getIn(parentPath, true))) document.setIn(parentPath, new YAMLMap());
  }
  document.setIn(path, isNode(value) ? value : document.createNode(value));
}
