/**
 * Adds only the missing parts of config fragments to a running config. Existing values stay even if they differ, and list entries are not
 * duplicated, as they would be by Talos' own merge.
 */
import { isCollection, isScalar, isSeq, type Document } from 'yaml';
import { newDocument, readDocuments, writeDocuments, type NamedDocument } from './documents.ts';
import { documentName } from '../../talos/config-values.ts';
import { fieldsOf, isRecord, type Fields } from '../../base/record.ts';
import { canonicalJson } from './digest.ts';

/** Missing parts are copied from `wanted`, the rendered config, if it has them, so that they include the user's patches. */
export function withAdditions(running: string, wanted: string, fragments: readonly Fields[]): string {
  if (fragments.length === 0) return running;

  const documents: NamedDocument[] = [...readDocuments(running)];
  // Parse lazily: parsing is expensive, and usually nothing is missing.
  let goals: readonly NamedDocument[] | undefined;
  const goalOf = (name: string): unknown => {
    goals ??= readDocuments(wanted);
    return goals.find((goal) => goal.name === name)?.document.toJS();
  };
  let isChanged = false;

  for (const fragment of fragments) {
    const name = documentName(fragment);
    const present = documents.find((candidate) => candidate.name === name);

    if (present === undefined) {
      documents.push(newDocument(goalOf(name) ?? fragment));
      isChanged = true;
    } else if (fragment['name'] === undefined) {
      // Add missing fields only to documents without a `name`. An existing document with a name counts as complete.
      isChanged = fill({ document: present.document, path: [] }, fragment, () => goalOf(name)) || isChanged;
    }
  }

  return isChanged ? writeDocuments(documents) : running;
}

interface DocumentPath {
  readonly document: Document;
  readonly path: readonly string[];
}

/** Reads the rendered config's value at the current path. */
type ReadWantedValue = () => unknown;

function fill({ document, path }: DocumentPath, fragment: Fields, goal: ReadWantedValue): boolean {
  let isChanged = false;
  for (const [key, value] of Object.entries(fragment)) {
    const place = { document, path: [...path, key] };
    const wanted: ReadWantedValue = () => fieldsOf(goal())[key];
    const present = document.getIn(place.path, true);

    if (isAbsent(present)) {
      document.setIn(place.path, document.createNode(withWantedValues(value, wanted())));
      isChanged = true;
    } else if (isRecord(value)) isChanged = fill(place, value, wanted) || isChanged;
    else if (Array.isArray(value)) isChanged = extend(place, value, wanted) || isChanged;
  }

  return isChanged;
}

function isAbsent(node: unknown): boolean {
  if (isCollection(node)) return node.items.length === 0;
  return node === undefined || node === null || (isScalar(node) && node.value === null);
}

function extend({ document, path }: DocumentPath, entries: readonly unknown[], goal: ReadWantedValue): boolean {
  const list = document.getIn(path, true);
  if (!isSeq(list)) return false;
  const present = new Set(listOf(list.toJS(document)).map(entryKey));
  const missing = entries.filter((entry) => !present.has(entryKey(entry)));
  for (const entry of missing) list.add(document.createNode(entryIn(goal(), entry)));
  return missing.length > 0;
}

/** Returns the fragment with each value replaced by the rendered config's value, if there is one. */
function withWantedValues(value: unknown, goal: unknown): unknown {
  if (isRecord(value))
    return Object.fromEntries(
      Object.entries(value).map(([key, inner]) => [key, withWantedValues(inner, fieldsOf(goal)[key])]),
    );
  if (Array.isArray(value)) return value.map((entry) => entryIn(goal, entry));
  return goal ?? value;
}

function entryIn(goal: unknown, entry: unknown): unknown {
  return listOf(goal).find((candidate) => entryKey(candidate) === entryKey(entry)) ?? entry;
}

/** The key by which Talos identifies a list entry. Two modules or files with the same name would keep a node from coming up. */
function entryKey(entry: unknown): string {
  const { name, path, destination } = fieldsOf(entry);
  return canonicalJson(name ?? path ?? destination ?? entry);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
