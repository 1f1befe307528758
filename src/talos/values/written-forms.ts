/**
 * Caches the written forms of values that many configs share (the cluster section, certificates, documents of a shared patch). Values are
 * immutable, so each is converted only once.
 */
import type { TypeRef, TypeShape } from '../documents/tables.ts';
import type { EmittableBlock } from '../yaml/emit.ts';
import type { SharedValues } from './shared-values.ts';
import type { GoList, GoMap, GoStruct } from './value.ts';

type Composite = GoStruct | GoList | GoMap;

export class WrittenForms {
  readonly #shared: SharedValues;
  readonly #forms = new Map<Composite, { readonly type: TypeShape | TypeRef; readonly form: EmittableBlock }>();

  constructor(shared: SharedValues) {
    this.#shared = shared;
  }

  /** `type` is a struct's shape, or the element type of a list or map. */
  formOf(type: TypeShape | TypeRef, value: Composite, write: () => EmittableBlock): EmittableBlock {
    const known = this.#forms.get(value);
    // An empty struct may be the same object for several types.
    if (known !== undefined && known.type === type) return known.form;

    const form = write();
    // Do not cache values that only one node uses, which would waste memory.
    if (!this.#shared.has(value)) return form;

    const kept: EmittableBlock = { ...form, texts: new Map() };
    this.#forms.set(value, { type, form: kept });
    return kept;
  }
}
