/**
 * Reads or sets one value of an encrypted file, as `sops decrypt --extract` and `sops set` do it, without touching the rest of the file.
 * These edits keep the data key, so their callers begin with `withNewDataKey`.
 */
import { IchorError } from '../../base/errors.ts';
import { readSopsDocument, type Collection, type Leaf } from './document.ts';
import {
  encryptLeaf,
  encryptValues,
  plainText,
  requireMatcher,
  resealSops,
  type MacLeaf,
  type OpenedSops,
  type SopsContext,
} from './file.ts';
import type { EncryptionRule } from './rules.ts';
import { applySplices, plainScalar, type Splice } from './splice.ts';
import { valueOf, type SopsValue } from './value.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

/** Returns the value at a key path, as text. List items cannot be addressed, because they share their list's path. */
export function readSopsValue(opened: OpenedSops, path: readonly string[]): string | undefined {
  const found = opened.values.filter(({ leaf, value }) => isSamePath(leaf.path, path) && value.type !== 'comment');
  const [first] = found;
  if (found.length !== 1 || first === undefined || first.value.type === 'null') return undefined;
  return first.value.type === 'bool' ? first.value.text.toLowerCase() : first.value.text;
}

/** Sets a scalar in place. A new key is appended to its map, and missing parent maps are created. */
export function setSopsValue(
  opened: OpenedSops,
  path: readonly string[],
  value: string | number | boolean | null,
  context: SopsContext,
): string {
  const [top] = path;
  if (top === undefined || top === 'sops')
    throw new IchorError('invalid-input', `${opened.file}: "${path.join('.')}" cannot be set`);

  const wanted = valueOf(value);
  const isEncrypted = requireMatcher(opened.metadata.rule, opened.file)(path);
  const at = opened.values.findIndex(({ leaf }) => isSamePath(leaf.path, path) && !leaf.isListItem);
  const leaf = opened.values[at]?.leaf;
  if (leaf === undefined) return insert(opened, path, { value: wanted, isEncrypted }, context);

  const text = renderLeaf(opened, leaf, { value: wanted, isEncrypted }, context);
  const leaves: readonly MacLeaf[] = macLeaves(opened).toSpliced(at, 1, { value: wanted, isEncrypted });
  return resealSops(opened, [keepLineEnd(opened.text, { start: leaf.start, end: leaf.end, text })], leaves, context);
}

/** Replaces the file's content with `plain`, encrypted under the same data key. Every key that could decrypt it still can, even PGP and KMS. */
export function replaceSopsContent(opened: OpenedSops, plain: string, context: SopsContext): string {
  const isEncrypted = requireMatcher(opened.metadata.rule, opened.file);
  const leaves = readSopsDocument(plain, opened.file).leaves.map((leaf) => ({
    leaf,
    value: leaf.value,
    isEncrypted: isEncrypted(leaf.path),
  }));
  const body = applySplices(
    plain,
    leaves.flatMap((one) => (one.isEncrypted ? encryptLeaf(one.leaf, one.value, opened.dataKey, context.random) : [])),
  );
  const { start = 0, end = 0 } = opened.document.metadata ?? {};
  const after = { start: end, end: opened.text.length, text: '' };

  return resealSops(
    opened,
    [{ start: 0, end: start, text: body }, ...(end < after.end ? [after] : [])],
    leaves,
    context,
  );
}

/** Encrypts the file by another rule, under the same data key. Every key that could decrypt it still can, even PGP and KMS. */
export function changeRule(opened: OpenedSops, rule: EncryptionRule, context: SopsContext): string {
  const { file, document, metadata, dataKey } = opened;
  if (document.collections[0]?.isFlow !== false)
    throw new IchorError('invalid-input', `${file} is JSON, which Ichor can read but not write`, {
      hint: `${NOTHING_CHANGED} Decrypt it with sops, and encrypt it again without encrypted_regex or a similar option.`,
    });

  const isEncrypted = requireMatcher(rule, file);
  const plain = readSopsDocument(plainText(opened), file);
  const block = opened.text
    .slice(document.metadata?.start, document.metadata?.end)
    .replace(new RegExp(String.raw`^( +)${metadata.rule.key}:[^\n]*\n?(?:\1 [^\n]*\n)*`, 'm'), '')
    .replace(
      /^( +)mac: .*$/m,
      (line, indent: string) => `${line}\n${indent}${rule.key}: ${JSON.stringify(rule.value)}`,
    );
  const text = encryptValues(plain, isEncrypted, dataKey, context) + block;
  const leaves = plain.leaves.map(({ value, path }) => ({ value, isEncrypted: isEncrypted(path) }));

  return resealSops({ ...opened, text, document: readSopsDocument(text, file) }, [], leaves, context);
}

/** The leaves that the MAC covers. Comments stored as list items do not count. */
function macLeaves(opened: OpenedSops): MacLeaf[] {
  return opened.values.map(({ value, isEncrypted }) => ({
    value: value.type === 'comment' ? ({ type: 'null' } satisfies SopsValue) : value,
    isEncrypted,
  }));
}

function renderLeaf(
  opened: OpenedSops,
  leaf: Pick<Leaf, 'path' | 'isFlow' | 'indent' | 'start' | 'end'>,
  wanted: MacLeaf,
  context: SopsContext,
): string {
  if (wanted.isEncrypted) return encryptLeaf(leaf, wanted.value, opened.dataKey, context.random).text;
  return plainScalar(wanted.value, { ...leaf, isFollowed: true });
}

function keepLineEnd(text: string, splice: Splice): Splice {
  return text.slice(splice.start, splice.end).endsWith('\n') ? { ...splice, text: `${splice.text}\n` } : splice;
}

function insert(opened: OpenedSops, path: readonly string[], wanted: MacLeaf, context: SopsContext): string {
  const { document, file, text } = opened;
  const parent = deepestMap(document.collections, path);
  const isTaken = document.collections.some((collection) =>
    isSamePath(collection.path, path.slice(0, parent.path.length + 1)),
  );
  if (isTaken || parent.isFlow) {
    throw new IchorError(
      'invalid-input',
      `${file}: ${path.join('.')} cannot be added: a list, a map or a flow-style value is in the way`,
      {
        hint: 'Decrypt the file with `ichor secrets decrypt FILE`, edit the result, then encrypt it with `ichor secrets encrypt FILE`.',
      },
    );
  }

  const missing = path.slice(parent.path.length);
  const isRoot = parent.path.length === 0;
  const offset = isRoot ? (document.metadata?.start ?? text.length) : lineEndAfter(text, lastContent(opened, parent));
  const lines = missing.map((key, depth) => `${' '.repeat(parent.indent + 4 * depth)}${keyText(key)}:`);
  const leaf = { path, isFlow: false, indent: parent.indent, start: offset, end: offset };
  const splice = {
    start: offset,
    end: offset,
    text: `${lines.join('\n')} ${renderLeaf(opened, leaf, wanted, context)}\n`,
  };

  // The MAC covers leaves in document order, so find the new leaf's index.
  const before = document.leaves.filter((existing) => existing.start < offset).length;
  return resealSops(opened, [splice], macLeaves(opened).toSpliced(before, 0, wanted), context);
}

function deepestMap(collections: readonly Collection[], path: readonly string[]): Collection {
  const maps = collections.filter(
    ({ kind, path: own }) => kind === 'map' && own.length < path.length && isSamePath(own, path.slice(0, own.length)),
  );
  const deepest = maps.toSorted((a, b) => b.path.length - a.path.length)[0];
  if (deepest === undefined) throw new IchorError('internal', 'the SOPS document has no root map');
  return deepest;
}

/** The offset at which a collection's last line ends, including its comments. The collection's range may extend further. */
function lastContent(opened: OpenedSops, collection: Collection): number {
  const inside = opened.document.leaves.filter((leaf) => leaf.start >= collection.start && leaf.start < collection.end);
  const last = inside.at(-1);
  if (last === undefined)
    throw new IchorError(
      'invalid-input',
      `${opened.file}: ${collection.path.join('.')} is empty; give it a value by hand first`,
    );

  const comments = opened.document.comments.filter(
    ({ path, start }) => start > last.end && isSamePath(path, collection.path),
  );
  return (comments.at(-1)?.end ?? last.end) - 1;
}

function lineEndAfter(text: string, offset: number): number {
  const end = text.indexOf('\n', offset);
  return end < 0 ? text.length : end + 1;
}

function keyText(key: string): string {
  return plainScalar({ type: 'str', text: key }, { isFlow: false, indent: 0 });
}

function isSamePath(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((key, index) => key === right[index]);
}
