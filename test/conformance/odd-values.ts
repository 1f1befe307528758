/**
 * Very unusual YAML values, and a place for each type of value in Talos' documents: Talos is asked about every combination.
 */
import { isRecord } from '../../src/base/record.ts';
import { readFileSync } from 'node:fs';
import { stringify } from 'yaml';
import type { DocumentTable, TypeRef } from '../../src/talos/documents/tables.ts';

/** One line of YAML each, as it can follow `key: `; the first is empty. */
export const ODD_VALUES: readonly string[] = readFileSync('test/fixtures/talos/odd/values.txt', 'utf8').split('\n');

export interface Leaf {
  /** As in `ptr<block.ByteSize>`. */
  readonly type: string;
  /** A config with exactly that YAML at the place. */
  write(value: string): string;
}

const MARK = 'MARK-OF-THE-VALUE';
const DEEPEST = 8;

/** One place for every type, as near to the root of a document as possible. */
export function leavesOf(table: DocumentTable): readonly Leaf[] {
  const leaves = new Map<string, Leaf>();
  let places: readonly Place[] = [...table.kinds.values()].map(({ kind, apiVersion, named, root }) => {
    const head: Record<string, unknown> =
      kind === 'v1alpha1'
        ? { version: 'v1alpha1', machine: {} }
        : { apiVersion, kind, ...(named ? { name: 'one' } : {}) };
    return { type: { kind: 'named', name: root }, wrap: (value) => ({ ...head, ...(isRecord(value) ? value : {}) }) };
  });
  for (let depth = 0; depth < DEEPEST; depth += 1) places = places.flatMap((place) => deeper(place, table, leaves));

  return [...leaves.values()];
}

interface Place {
  readonly type: TypeRef;
  readonly wrap: (value: unknown) => unknown;
}

/** Notes the place when its type is new, and goes into what it holds. */
function deeper({ type, wrap }: Place, table: DocumentTable, leaves: Map<string, Leaf>): readonly Place[] {
  const name = nameOf(type);
  const isNew = !leaves.has(name);

  if (isNew) {
    const config = stringify(wrap(MARK), { lineWidth: 0 });
    if (config.includes(MARK)) leaves.set(name, { type: name, write: (value) => config.replace(MARK, () => value) });
  }

  if (!isNew && type.kind === 'named') return [];

  switch (type.kind) {
    case 'scalar':
    case 'any':
      return [];
    case 'pointer':
      return [{ type: type.of, wrap }];
    case 'list':
      return [{ type: type.of, wrap: (value) => wrap([value]) }];
    case 'map':
      return [{ type: type.of, wrap: (value) => wrap({ a: value }) }];
    case 'named':
      return insideOf(type.name, wrap, table);
  }
}

function insideOf(name: string, wrap: Place['wrap'], table: DocumentTable): readonly Place[] {
  const shape = table.types.get(name);
  if (shape === undefined || shape.ownFormat) return [];
  if (shape.element !== undefined)
    return [{ type: { kind: shape.go === 'map' ? 'map' : 'list', of: shape.element }, wrap }];

  return shape.fields
    .filter(({ key }) => !['apiVersion', 'kind', 'name', 'version'].includes(key))
    .map(({ key, type }) => ({ type, wrap: (value) => wrap({ [key]: value }) }));
}

function nameOf(type: TypeRef): string {
  if (type.kind === 'any') return 'any';
  return type.kind === 'scalar' || type.kind === 'named' ? type.name : `${type.kind}<${nameOf(type.of)}>`;
}
