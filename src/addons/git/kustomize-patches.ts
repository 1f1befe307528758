/** Applies Kustomize's merge patches, JSON patches and replacements. An object whose result Ichor cannot work out says so in its doubts. */
import { isDeepStrictEqual } from 'node:util';
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { nameOf, withDoubts, type Doubts, type GitDocument } from './held-chart.ts';
import { namedBy, selector } from './kustomize-targets.ts';
import { withNulls } from './parse.ts';
import { dataOf } from './references.ts';
import { looksLikeOtherType, spelled, spellingOf, type Spelling } from './spelling.ts';

export interface Patch extends Doubts {
  /** The file that lists the patch. */
  readonly owner: string;
  /** The entry of `patches`. */
  readonly entry: Fields;
  /** Objects to merge, or one list of JSON operations. Of a patch with doubts, at most the objects' names. */
  readonly changes: readonly unknown[];
}

type Objects = readonly GitDocument[];

export function withPatch(objects: Objects, { owner, entry, changes, ...doubts }: Patch): Objects {
  const hasDoubts = (doubts.unknown ?? doubts.unreadable) !== undefined;
  const isTarget = selector(fieldsOf(entry['target']));
  let result = objects;

  for (const change of hasDoubts && changes.length === 0 ? [[]] : changes) {
    const named = isRecord(change) && !isRecord(entry['target']) ? namedBy(change, result) : undefined;
    result = result.flatMap((object) => {
      if (!(named?.has(object) ?? isTarget(object))) return object;
      if (hasDoubts) return withDoubts(object, doubts);
      if (isRecord(change)) return merged(object, change, fieldsOf(entry['options'])['allowNameChange'] === true);

      const fields = Array.isArray(change) ? withOperations(withNulls(object.fields), change) : undefined;
      return isRecord(fields)
        ? withFields(object, fields)
        : withDoubts(object, { unknown: [`the result of a patch in ${owner}`] });
    });
  }

  return result;
}

/** Remembers a former name, by which patches and references may still mean the object. */
export function withFields(object: GitDocument, fields: Fields): GitDocument {
  const before = nameOf(object);
  const changed = { ...object, fields };
  const { name, namespace } = nameOf(changed);
  const isSame = name === before.name && namespace === before.namespace;
  return isSame ? changed : { ...changed, formerly: [...(object.formerly ?? []), before] };
}

function merged(object: GitDocument, patch: Fields, mayRename: boolean): Objects {
  if (patch['$patch'] === 'delete') return [];
  const { apiVersion, kind } = object.fields;
  const { name, namespace } = nameOf(object);
  const fields = mergePatch(object.fields, patch);
  const metadata = { ...fieldsOf(fields['metadata']), ...(!mayRename && { name }), namespace };
  return [withFields(object, { ...fields, apiVersion, kind, metadata })];
}

/**
 * As Kustomize patches a custom resource: maps merge, lists are replaced, null removes a key, and keys without any value go. A new value takes
 * over the quotes of the old one, so `3` in place of `"a"` is a string.
 */
function mergePatch(start: Fields, patch: Fields): Fields {
  const base = patch['$patch'] === 'replace' ? {} : start;
  const result = new Map<string, unknown>();
  const spellings = new Map<string, Spelling>();

  for (const key of new Set([...Object.keys(base), ...Object.keys(patch)])) {
    const isOld = Object.hasOwn(base, key);
    const isNew = Object.hasOwn(patch, key);
    const value = (isNew ? patch : base)[key];
    const isRemoved = value === undefined || (isNew && (value === null || fieldsOf(value)['$patch'] === 'delete'));
    if (isRemoved || key === '$patch') continue;
    if (isRecord(value)) {
      result.set(key, mergePatch(isOld ? fieldsOf(base[key]) : {}, isNew ? value : {}));
      continue;
    }

    const own = spellingOf(isNew ? patch : base, key);
    const isQuoted = isOld && isNew ? spellingOf(base, key) === true : own === true || looksLikeOtherType(value);
    result.set(key, isQuoted && own !== true && !Array.isArray(value) ? own : value);
    spellings.set(key, isQuoted || String(value));
  }

  return spelled(Object.fromEntries(result), spellings);
}

/** RFC 6902. Undefined if an operation fails. */
function withOperations(start: unknown, operations: readonly unknown[]): unknown {
  let root = start;
  for (const { op, path, from, value = null } of operations.map(fieldsOf)) {
    const keys = pointerKeys(path);
    const source = pointerKeys(from);
    const taken = op === 'move' || op === 'copy' ? valueAt(root, source) : value;
    if (op === 'move') root = edited(root, source, 'remove');

    if (op === 'test') root = isDeepStrictEqual(valueAt(root, keys) ?? null, value) ? root : undefined;
    else if (op === 'add' || op === 'move' || op === 'copy') root = edited(root, keys, 'add', taken);
    else root = op === 'remove' || op === 'replace' ? edited(root, keys, op, value) : undefined;

    if (root === undefined || taken === undefined) return undefined;
  }

  return root;
}

function pointerKeys(pointer: unknown): readonly string[] {
  const [, ...keys] = String(pointer).split('/');
  return keys.map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'));
}

function valueAt(root: unknown, keys: readonly string[]): unknown {
  let value = root;
  for (const key of keys) {
    if (Array.isArray(value)) value = value[Number(key)];
    else value = isRecord(value) && Object.hasOwn(value, key) ? value[key] : undefined;
  }
  return value;
}

/** A copy with one change, or undefined if the path does not lead there. `create` also adds the maps on the way. */
function edited(
  node: unknown,
  [key, ...rest]: readonly string[],
  how: 'add' | 'replace' | 'remove' | 'create',
  value?: unknown,
): unknown {
  if (key === undefined) return undefined;

  const old = valueAt(node, [key]);
  const isLast = rest.length === 0;
  const inner = isLast ? value : edited(old ?? (how === 'create' ? {} : undefined), rest, how, value);
  const removes = isLast && how === 'remove';
  if ((removes ? old : inner) === undefined) return undefined;
  if (isRecord(node))
    return removes
      ? Object.fromEntries(Object.entries(node).filter(([one]) => one !== key))
      : { ...node, [key]: inner };

  if (!Array.isArray(node)) return undefined;

  const inserts = isLast && how === 'add';
  const index = key === '-' ? node.length : Number(/^\d+$/.exec(key)?.[0]);
  if (!(index < node.length + Number(inserts))) return undefined;

  return removes ? node.toSpliced(index, 1) : node.toSpliced(index, inserts ? 0 : 1, inner);
}

/** Copies a word from one object to others. Ichor applies a replacement that has plain paths, and neither splits nor converts the value. */
export function withReplacement(objects: Objects, replacement: Fields, owner: string): Objects {
  const { fieldPath = 'metadata.name', options, ...from } = fieldsOf(replacement['source']);
  const [source, second] = objects.filter(selector(from));
  const value = replacement['sourceValue'] ?? valueAt(source?.fields, String(fieldPath).split('.'));
  const isStale = source?.unknownKeys?.[String(fieldPath).replace(DATA_PREFIX, '')] !== undefined;
  const isWord = !isStale && typeof value === 'string' && /^(?!(?:true|false|null)$)[a-z][\w./:-]*$/i.test(value);
  const doubt = `the result of a replacement in ${owner}`;
  let result = objects;

  for (const target of listField(replacement, 'targets').map(fieldsOf)) {
    const isSelected = selector(fieldsOf(target['select']));
    const rejections = listField(target, 'reject').map((one) => selector(fieldsOf(one)));
    const { create, delimiter } = fieldsOf(target['options']);
    const isPlain =
      isWord && second === undefined && (textField(fieldsOf(options), 'delimiter') ?? delimiter) === undefined;
    const paths = listField(target, 'fieldPaths').map(String);
    const replace = (object: GitDocument, path: string): GitDocument => {
      const keys = path.split('.');
      const canSet = isPlain && !/[[*]/.test(path) && typeof (valueAt(object.fields, keys) ?? '') === 'string';
      const fields = canSet ? edited(object.fields, keys, create === true ? 'create' : 'replace', value) : undefined;
      if (isRecord(fields)) return withDoubts(withFields(object, fields), source);
      return /^metadata\.(?:labels|annotations)\b/.test(path) ? object : withUnknownPath(object, path, doubt);
    };
    result = result.map((object) =>
      isSelected(object) && !rejections.some((rejects) => rejects(object))
        ? (paths.length === 0 ? ['metadata.name'] : paths).reduce(replace, object)
        : object,
    );
  }

  return result;
}

const DATA_PREFIX = /^(?:data|stringData)\./;

/** In a ConfigMap or Secret, only the readers of the written key are in doubt. A path may lead on into the YAML that a key holds. */
function withUnknownPath(object: GitDocument, path: string, doubt: string): GitDocument {
  const isData = ['ConfigMap', 'Secret'].includes(String(object.fields['kind'])) && DATA_PREFIX.test(path);
  if (!isData || path.includes('*')) return withDoubts(object, { unknown: [doubt] });

  const written = path.replace(DATA_PREFIX, '').replaceAll(/[[\]\\]/g, '');
  const holders = [...dataOf(object).keys()].filter((key) => written.startsWith(`${key}.`));
  const added = Object.fromEntries([written, ...holders].map((key) => [key, doubt]));

  return { ...object, unknownKeys: { ...object.unknownKeys, ...added } };
}
