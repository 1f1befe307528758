/**
 * Compares the configs rendered from an imported cluster file with the old tool's configs, value by value. Key and document order is
 * ignored. Each difference comes with a reason. An empty value counts as unset, because Talos drops it.
 */
import { isRecord } from '../../base/record.ts';
import { documentName, withoutEmpty } from '../../talos/config-values.ts';
import { reasonOf, type RawDifference } from './difference-reasons.ts';
import { jsonText } from './draft.ts';
import type { PlainMap } from './plain-yaml.ts';
import { isWholeDocument, endsWithKey } from '../../talos/settings/setting.ts';
import { CERTIFICATE_NAMES } from '../../talos/settings/rows/control-plane.ts';
import { sameSet, sameCard, sameEntries } from './same-values.ts';

export interface ConfigDifference {
  readonly node: string;
  /** The document that differs, such as `v1alpha1` or `LinkConfig/eth0`. */
  readonly document: string;
  /** A path such as `machine.certSANs`. Empty if the difference is about the whole document. */
  readonly path: string;
  /** The old value (`was`) and the new value (`is`), as JSON. Each is absent if its config does not set the value. */
  readonly was?: string;
  readonly is?: string;
  readonly reason: string;
  /** True if Talos behaves the same with both values. */
  readonly isSameMeaning: boolean;
}

/** The parts of a document that are compared. */
export interface NamedDocument {
  readonly kind?: string;
  readonly name?: string;
  readonly value: PlainMap;
}

export function configDifferences(
  node: string,
  made: readonly NamedDocument[],
  rendered: readonly NamedDocument[],
): readonly ConfigDifference[] {
  const before = byName(made);
  const after = byName(rendered);
  const found: RawDifference[] = [];
  const configs = { was: before, is: after };

  for (const document of new Set([...before.keys(), ...after.keys()])) {
    const at = { node, document, path: '', steps: [], was: before.get(document), is: after.get(document), configs };
    if (at.was === undefined || at.is === undefined) found.push(at);
    else compare(at, found);
  }

  return found.map((one) => {
    const known = reasonOf(one);
    return {
      node,
      document: one.document,
      path: one.path,
      was: one.was === undefined ? undefined : jsonText(one.was),
      is: one.is === undefined ? undefined : jsonText(one.is),
      reason: known?.reason ?? 'not explained: compare the two before you apply',
      isSameMeaning: known?.isSameMeaning ?? false,
    };
  });
}

function byName(documents: readonly NamedDocument[]): ReadonlyMap<string, unknown> {
  return new Map(
    documents.map(({ kind, name, value }) => [documentName({ kind, name }), sorted(withoutEmpty(value) ?? {})]),
  );
}

/** Sorts keys recursively, because values are compared as JSON text. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).toSorted(([left], [right]) => (left < right ? -1 : 1));
  return Object.fromEntries(entries.map(([key, inner]) => [key, sorted(inner)]));
}

function isAnyCard(found: RawDifference): boolean {
  return endsWithKey(found, 'deviceSelector') && jsonText(found.was) === '{"physical":true}';
}

function compare(at: RawDifference, found: RawDifference[]): void {
  if (jsonText(at.was) === jsonText(at.is)) return;
  if (isRecord(at.was) && isRecord(at.is) && !sameCard(at.was, at.is) && !isAnyCard(at)) {
    for (const key of new Set([...Object.keys(at.was), ...Object.keys(at.is)])) {
      const path = isWholeDocument(at) ? key : `${at.path}.${key}`;
      compare({ ...at, path, steps: [...at.steps, key], was: at.was[key], is: at.is[key] }, found);
    }
    return;
  }

  if (CERTIFICATE_NAMES.is(at) && sameSet(at.was, at.is)) return;

  const isReordered = sameEntries(at.was, at.is);
  if (
    !CERTIFICATE_NAMES.is(at) &&
    !isReordered &&
    Array.isArray(at.was) &&
    Array.isArray(at.is) &&
    at.was.length === at.is.length
  ) {
    const was: readonly unknown[] = at.was;
    const is: readonly unknown[] = at.is;

    for (const [index, item] of was.entries())
      compare(
        { ...at, path: `${at.path}[${index}]`, steps: [...at.steps, String(index)], was: item, is: is[index] },
        found,
      );

    return;
  }

  found.push(at);
}
