/** Lists each certificate name once. Talos' generator, Ichor and a patch may all add the endpoint's host, and a merge appends lists. */
import type { ConfigDocument } from '../talos/values/document.ts';
import type { GoStruct } from '../talos/values/value.ts';

const NAME_LISTS = [['machine', 'certSANs'], ['cluster', 'apiServer', 'certSANs'], ['certExtraSANs']];

export function isNameListPath(path: string): boolean {
  return /cert(Extra)?SANs$/.test(path);
}

/** Unchanged documents keep their identity, on which the renderer's caches depend. */
export function withoutRepeatedNames(documents: readonly ConfigDocument[]): readonly ConfigDocument[] {
  return documents.map((document) => {
    if (document.kind !== 'typed') return document;
    let { value } = document;
    for (const path of NAME_LISTS) value = withUniqueList(value, path);
    return value === document.value ? document : { ...document, value };
  });
}

function withUniqueList(holder: GoStruct, [key = '', ...rest]: readonly string[]): GoStruct {
  const before = holder.fields.get(key);
  if (typeof before !== 'object' || before === null) return holder;

  let after = before;
  if (before.kind === 'struct') after = withUniqueList(before, rest);
  if (before.kind === 'list' && new Set(before.items).size < before.items.length)
    after = { ...before, items: [...new Set(before.items)] };

  return after === before ? holder : { ...holder, fields: new Map(holder.fields).set(key, after) };
}
