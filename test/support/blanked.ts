/** Copies of a value in which one field is missing, for the property that a missing fact is never a reason to destroy. */
import { inspect } from 'node:util';
import { isRecord } from '../../src/base/record.ts';

export interface Blanked<T> {
  /** The field and what became of it: `.nodes.0.facts.disks = unread`. */
  readonly path: string;
  readonly value: T;
}

/** Each field at any depth is left out, and set to the zero value that Go sends for it. Each fact is also made unread. */
export function* withEachFieldBlank<T extends object>(whole: T): Generator<Blanked<T>> {
  for (const [key, field] of Object.entries(whole)) {
    const replaced = (value: unknown): T => {
      const copy = Object.assign(Array.isArray(whole) ? [] : {}, whole, { [key]: value });
      if (Array.isArray(copy) && value === undefined) copy.splice(Number(key), 1);
      return copy;
    };
    for (const blank of blanksFor(field)) yield { path: `.${key} = ${inspect(blank)}`, value: replaced(blank) };
    if (typeof field !== 'object' || field === null) continue;

    for (const { path, value } of withEachFieldBlank(field)) yield { path: `.${key}${path}`, value: replaced(value) };
  }
}

/** `false` is an answer, so a flag is only left out. */
function blanksFor(field: unknown): readonly unknown[] {
  if (Array.isArray(field)) return [undefined, []];
  if (isRecord(field)) return field['kind'] === 'read' ? [{ kind: 'unread', why: 'no answer' }] : [undefined, null];
  return [undefined, ...['', 0, 0n].filter((zero) => typeof zero === typeof field && zero !== field)];
}
