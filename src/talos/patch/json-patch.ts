/** RFC 6902 patches as Talos applies them (`evanphx/json-patch`): `replace` of a missing key sets it, and negative indexes count from the end. */
import { IchorError } from '../../base/errors.ts';
import type { JsonArray, JsonObject, JsonValue } from './json-value.ts';
import { PatchRefused } from './refusal.ts';

export interface JsonOperation {
  readonly op: string;
  /** Undefined if absent or not a string. */
  readonly path: string | undefined;
  readonly from: string | undefined;
  readonly value: JsonValue;
  /** Whether the operation has a value. A JSON null (`nil`) is treated almost as absent, whereas a YAML null counts as a value. */
  readonly given: 'value' | 'nil' | 'absent';
  /** True if parsed from JSON. Strings are then compared literally, including escapes. */
  readonly isJson: boolean;
}

/** The document after all operations, or an error: a patch is never applied in part. */
export function applyJsonPatch(document: JsonValue, operations: readonly JsonOperation[]): JsonValue {
  let current = document;
  if (!isContainer(current)) throw patchError('the document is neither a map nor a list');

  for (const operation of operations) {
    if (!isContainer(current)) throw patchError('the document is neither a map nor a list');
    current = applyOne(current, operation);
  }

  return current;
}

type Container = JsonObject | JsonArray;

function applyOne(document: Container, operation: JsonOperation): JsonValue {
  switch (operation.op) {
    case 'add':
      return change(document, pathOf(operation), (parent, key) => addChild(parent, key, operation.value));
    case 'remove':
      return change(document, pathOf(operation), removeChild);
    case 'replace':
      return applyReplace(document, operation);
    case 'move':
      return applyMove(document, operation);
    case 'copy':
      return change(document, pathOf(operation), (parent, key) =>
        addChild(parent, key, valueAt(document, fromOf(operation)) ?? null),
      );
    case 'test':
      return applyTest(document, operation);
    default:
      throw patchError(`there is no operation ${JSON.stringify(operation.op)}`);
  }
}

function applyReplace(document: Container, operation: JsonOperation): JsonValue {
  const path = pathOf(operation);
  if (path === '') {
    if (operation.given === 'absent') throw panicError('a replacement of the whole document without a value');
    const isDocument = isContainer(operation.value) || (operation.value === null && operation.given === 'value');
    if (!isDocument) throw patchError('only a map or a list can replace the whole document');
    return operation.value;
  }

  return change(document, path, (parent, key) => {
    if (parent.kind === 'array') elementAt(parent, key);
    return put(parent, key, operation.value);
  });
}

function applyMove(document: Container, operation: JsonOperation): JsonValue {
  const from = fromOf(operation);
  const value = valueAt(document, from) ?? null;
  const without = change(document, from, removeChild);
  return change(without, pathOf(operation), (parent, key) => addChild(parent, key, value));
}

function applyTest(document: Container, operation: JsonOperation): JsonValue {
  const path = pathOf(operation);
  const { given, isJson, value: wanted } = operation;
  if (path === '') {
    if (given === 'absent') throw panicError('a test of the whole document without a value');
    if (given === 'value' && isEqual(document, wanted, isJson)) return document;
    throw patchError('the test of the whole document failed');
  }

  const value = valueAt(document, path);
  const isNullish = value === undefined || value === null;
  if (isNullish ? given !== 'value' : given === 'value' && isEqual(value, wanted, isJson)) return document;

  throw patchError(`the test of ${path} failed`);
}

/** Edits the map or list that holds the path's last segment. */
function change(document: JsonValue, path: string, edit: (parent: Container, key: string) => Container): Container {
  const steps = pointerSegments(path);
  const last = steps.pop();
  if (last === undefined || !isContainer(document))
    throw patchError(`there is no ${path === '' ? 'place to change' : path}`);
  return changeAt(document, steps, { path, edit: (parent) => edit(parent, last) });
}

interface Edit {
  readonly path: string;
  readonly edit: (parent: Container) => Container;
}

function changeAt(parent: Container, steps: readonly string[], edit: Edit): Container {
  const [step, ...rest] = steps;
  if (step === undefined) return edit.edit(parent);
  const inner = child(parent, step);
  if (!isContainer(inner)) throw patchError(`the document has no ${edit.path}`);
  return put(parent, step, changeAt(inner, rest, edit));
}

function valueAt(document: Container, path: string): JsonValue | undefined {
  const steps = pointerSegments(path);
  const last = steps.pop();
  if (last === undefined) throw patchError(`there is no place ${JSON.stringify(path)}`);

  let parent = document;
  for (const step of steps) {
    const inner = child(parent, step);
    if (!isContainer(inner)) throw patchError(`the document has no ${path}`);
    parent = inner;
  }

  return parent.kind === 'array' ? elementAt(parent, last) : parent.entries.get(last);
}

function pointerSegments(path: string): string[] {
  return path
    .split('/')
    .slice(1)
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Returns undefined if the key or index does not exist. */
function child(parent: Container, step: string): JsonValue | undefined {
  if (parent.kind === 'object') return parent.entries.get(step);
  const index = indexOf(step);
  return index === undefined ? undefined : parent.items.at(index);
}

function elementAt(parent: JsonArray, key: string): JsonValue {
  const index = indexOf(key);
  const item =
    index === undefined || index >= parent.items.length || index < -parent.items.length
      ? undefined
      : parent.items.at(index);
  if (item === undefined) throw patchError(`the list has no index ${key}`);

  return item;
}

function addChild(parent: Container, key: string, value: JsonValue): Container {
  if (parent.kind === 'object') return put(parent, key, value);
  if (key === '-') return { kind: 'array', items: [...parent.items, value] };
  const size = parent.items.length + 1;
  const index = indexOf(key);
  if (index === undefined || index >= size || index < -size) throw patchError(`the list has no index ${key}`);
  return { kind: 'array', items: parent.items.toSpliced(index < 0 ? index + size : index, 0, value) };
}

function removeChild(parent: Container, key: string): Container {
  if (parent.kind === 'array') {
    elementAt(parent, key);
    const index = indexOf(key) ?? 0;
    return { kind: 'array', items: parent.items.toSpliced(index, 1) };
  }

  if (!parent.entries.has(key)) throw patchError(`there is no key ${JSON.stringify(key)} to remove`);

  const entries = new Map(parent.entries);
  entries.delete(key);
  return { kind: 'object', entries };
}

function put(parent: Container, key: string, value: JsonValue): Container {
  if (parent.kind === 'object') return { kind: 'object', entries: new Map(parent.entries).set(key, value) };
  const index = indexOf(key) ?? 0;
  return { kind: 'array', items: parent.items.with(index, value) };
}

function indexOf(step: string): number | undefined {
  return /^[-+]?[0-9]+$/.test(step) ? Number(step) : undefined;
}

function isContainer(value: JsonValue | undefined): value is Container {
  return typeof value === 'object' && value !== null && value.kind !== 'number';
}

/** Go escapes these characters in the document, but hand-written JSON patches do not. */
const ESCAPED = /[<>&\u2028\u2029]/;

function isEqual(left: JsonValue, right: JsonValue, isJson: boolean): boolean {
  if (typeof left === 'string') return left === right && !(isJson && ESCAPED.test(left));
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return left === right;
  if (left.kind === 'number') return right.kind === 'number' && left.text === right.text;
  if (left.kind === 'array') {
    return (
      right.kind === 'array' &&
      left.items.length === right.items.length &&
      left.items.every((item, index) => {
        if (item === null) throw panicError('a test of a list that holds null');
        return isEqual(item, right.items[index] ?? null, isJson);
      })
    );
  }

  if (right.kind !== 'object' || left.entries.size !== right.entries.size) return false;

  return [...left.entries].every(
    ([key, value]) => right.entries.has(key) && isEqual(value, right.entries.get(key) ?? null, isJson),
  );
}

function pathOf({ op, path }: JsonOperation): string {
  if (path === undefined) throw patchError(`the operation ${op} has no path`);
  return path;
}

function fromOf({ op, from }: JsonOperation): string {
  if (from === undefined) throw patchError(`the operation ${op} has no from`);
  return from;
}

function panicError(what: string): PatchRefused {
  return new PatchRefused('panic', `JSON patch: ${what} crashes Talos's own patcher`);
}

function patchError(why: string): IchorError {
  return new IchorError('invalid-input', `JSON patch: ${why}`);
}
