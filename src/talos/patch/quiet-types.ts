/**
 * Finds the types that a merge can skip if both sides are unset. That is nearly all of them, but a few unmergeable types are rejected even
 * then.
 */
import { isAtLeastMinor } from '../../catalog/version.ts';
import type { TalosMinor } from '../../catalog/versions.ts';
import type { DocumentTable, TypeRef, TypeShape } from '../documents/tables.ts';
import { shapeNamed } from '../values/read.ts';
import { isKeyedList } from './merge-lists.ts';

/** Caches its results, because merges ask about the same few types repeatedly. */
export class SkippableTypes {
  readonly #minor: TalosMinor;
  readonly #table: DocumentTable;
  readonly #known = new Map<string, boolean>();

  constructor(minor: TalosMinor, table: DocumentTable) {
    this.#minor = minor;
    this.#table = table;
  }

  isSkippable(type: TypeRef): boolean {
    if (type.kind !== 'named') return true;

    const known = this.#known.get(type.name);
    if (known !== undefined) return known;

    // Assume true first, to handle recursive types.
    this.#known.set(type.name, true);
    const answer = this.#isSkippableShape(type.name, shapeNamed(type.name, this.#table));
    this.#known.set(type.name, answer);
    return answer;
  }

  #isSkippableShape(name: string, shape: TypeShape): boolean {
    if (isKeyedList(name) || shape.element !== undefined) return true;
    if (shape.ownFormat || shape.ownWrite) return !isNeverMergeable(name, shape, this.#minor);
    return shape.fields.every(({ type }) => this.isSkippable(type));
  }
}

/** True for types that `mergeCustomType` rejects regardless of their values. */
function isNeverMergeable(name: string, shape: TypeShape, minor: TalosMinor): boolean {
  switch (name.slice(name.indexOf('.') + 1)) {
    case 'InstallDiskSizeMatcher':
      return true;
    case 'Addr':
    case 'Prefix':
    case 'AddrPort':
      return !isAtLeastMinor(minor, '1.14') && !shape.ownMerge;
    default:
      return false;
  }
}
