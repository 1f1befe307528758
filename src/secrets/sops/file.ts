/**
 * Encrypts, decrypts and edits SOPS files. Edits keep comments, order and formatting. Tested against the real
 * `sops` in test/real.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Random } from '../../base/system.ts';
import type { Identities } from '../identities.ts';
import { decryptText, encryptText, isEncryptedText, additionalDataFor, type Decrypted } from './cipher.ts';
import { ageKeysInstead, newDataKey, unwrapKey, type KeyContext } from './data-key.ts';
import { readSopsDocument, type Comment, type Leaf, type SopsDocument } from './document.ts';
import { refuseNameOfOtherFormat } from './formats.ts';
import type { SopsEncryption } from './key-rule.ts';
import {
  isSameKeys,
  readMetadata,
  renderMetadata,
  SOPS_VERSION,
  type SopsKeys,
  type SopsMetadata,
} from './metadata.ts';
import type { DataKey } from './program.ts';
import { DEFAULT_RULE, ruleMatcher, type EncryptionRule } from './rules.ts';
import { applySplices, plainScalar, type Splice } from './splice.ts';
import { macBytes, resolvePlain, type SopsValue } from './value.ts';

export { isSopsText } from './metadata.ts';
export type { SopsEncryption } from './key-rule.ts';

export interface SopsContext extends KeyContext {
  readonly now: Date;
}

/** A decrypted file, with its data key. Its MAC has been verified. */
export interface OpenedSops {
  readonly text: string;
  readonly file: string;
  readonly document: SopsDocument;
  readonly metadata: SopsMetadata;
  readonly dataKey: Uint8Array;
  /** The value of each leaf of the document, in order. */
  readonly values: readonly OpenedLeaf[];
}

export interface OpenedLeaf {
  readonly leaf: Leaf;
  readonly value: SopsValue | { readonly type: 'comment'; readonly text: string };
  readonly isEncrypted: boolean;
}

export async function encryptSops(text: string, encryption: SopsEncryption, context: SopsContext): Promise<string> {
  refuseNameOfOtherFormat(context.file);

  const document = readSopsDocument(text, context.file);
  if (document.metadata !== undefined) {
    throw new IchorError('invalid-input', `${context.file} is already encrypted`, {
      hint: 'Use `ichor secrets recipients FILE` or `ichor secrets rotate FILE` to change its keys.',
    });
  }

  if (document.collections[0]?.isFlow !== false) {
    throw new IchorError('invalid-input', `${context.file} must be a YAML map in block form to be encrypted`, {
      hint: 'Write the map without the outer braces.',
    });
  }

  const rule = encryption.rule ?? DEFAULT_RULE;
  const isEncrypted = requireMatcher(rule, context.file);
  const { dataKey, keys } = await newDataKey(encryption, context).catch(async (reason: unknown) => {
    // The rule's age keys need no program. The caller compares the file with its rule, and names the keys that it lacks.
    const recipients = await ageKeysInstead(encryption, reason);
    return newDataKey({ recipients }, context);
  });
  const metadata: SopsMetadata = {
    keys,
    rule,
    macOnlyEncrypted: encryption.macOnlyEncrypted === true,
    ...encryptMac(
      computeMac(
        document.leaves.map((leaf) => ({ value: leaf.value, isEncrypted: isEncrypted(leaf.path) })),
        encryption.macOnlyEncrypted === true,
      ),
      dataKey,
      context,
    ),
    version: SOPS_VERSION,
  };
  const encrypted = encryptValues(document, isEncrypted, dataKey, context) + renderMetadata(metadata);

  return readBack(encrypted, { dataKey, keys }, context.file);
}

/**
 * Returns the new text of a file once its bytes have opened as a later command will read them. They must have exactly the keys of `written`,
 * which `newDataKey` has tried. The values are opened with its data key, so this needs no PIN, and works for a file that is only for others.
 */
export async function readBack(text: string, written: DataKey, file: string): Promise<string> {
  const stored = Buffer.from(text).toString();

  try {
    await openDocuments(documentsIn(stored), file, async (keys) => {
      if (!isSameKeys(keys, written.keys)) throw new IchorError('internal', 'its sops block has other keys');
      return written.dataKey;
    });
  } catch (cause) {
    if (!(cause instanceof IchorError)) throw cause;
    throw new IchorError('invalid-input', `${file} would not open again once it is encrypted: ${cause.message}`, {
      cause,
      hint: 'Nothing was written. Ichor needs a YAML map that is not indented, and has no `...` line. For another layout, use sops.',
    });
  }

  return text;
}

/** The key under which an opened file is encrypted. */
export function dataKeyOf({ dataKey, metadata }: OpenedSops): DataKey {
  return { dataKey, keys: metadata.keys };
}

/** The text of a plain document with its values and comments encrypted. It ends in a newline, and has no sops block. */
export function encryptValues(
  document: SopsDocument,
  isEncrypted: (path: readonly string[]) => boolean,
  dataKey: Uint8Array,
  context: SopsContext,
): string {
  const splices: Splice[] = [];
  for (const leaf of document.leaves) {
    if (isEncrypted(leaf.path) && !isEmpty(leaf.value))
      splices.push(encryptLeaf(leaf, leaf.value, dataKey, context.random));
  }

  for (const comment of document.comments) {
    if (isEncrypted(comment.path) && comment.text !== '')
      splices.push(encryptComment(comment, dataKey, context.random));
  }

  const body = applySplices(document.text, splices);
  return body.endsWith('\n') ? body : `${body}\n`;
}

/** Decrypts the file and verifies its MAC. If no key matches, the error lists the recipients and the key sources that were searched. */
export async function openSops(text: string, file: string, identities: Identities): Promise<OpenedSops> {
  const [opened] = await openDocuments([text], file, (keys) => unwrapKey(keys, file, identities));
  if (opened === undefined) throw new IchorError('internal', `${file}: a SOPS file without a document`);
  return opened;
}

/** Decrypts the YAML documents of one file. Each has a copy of the same sops block, whose MAC covers the values of all documents. */
async function openDocuments(
  texts: readonly string[],
  file: string,
  unwrap: (keys: SopsKeys) => Promise<Uint8Array>,
): Promise<readonly OpenedSops[]> {
  let key: { readonly metadata: SopsMetadata; readonly dataKey: Uint8Array } | undefined;
  const opened: OpenedSops[] = [];

  for (const text of texts) {
    const document = readSopsDocument(text, file);
    if (document.metadata === undefined)
      throw new IchorError('invalid-input', `${file} is not encrypted with SOPS: it has no sops block`);

    const metadata = readMetadata(document.metadata.value, file);
    key ??= { metadata, dataKey: await unwrap(metadata.keys) };
    const { dataKey } = key;
    const isEncrypted = ruleMatcher(metadata.rule) ?? (() => undefined);
    const values = document.leaves.map((leaf) => openLeaf(leaf, isEncrypted(leaf.path), dataKey, file));
    opened.push({ text, file, document, metadata, dataKey, values });
  }

  if (key === undefined) return [];

  const { metadata, dataKey } = key;
  const mac = decryptText(metadata.mac, dataKey, goTime(metadata.lastModified));
  const values = opened.flatMap((one) => one.values);
  if (mac === undefined || !isSameText(mac.text, macOf({ values, metadata }))) {
    throw new IchorError('invalid-input', `${file} was changed after it was encrypted: its MAC does not match`, {
      hint: 'Restore the last good version from Git. Ichor does not use values from a modified file.',
    });
  }

  return opened;
}

/** The text in the clear, without the sops block. */
export function plainText(opened: OpenedSops): string {
  const { document, dataKey, text } = opened;
  const splices: Splice[] = [];

  for (const { leaf, value, isEncrypted } of opened.values) {
    if (value.type === 'comment') splices.push(commentItem(text, leaf, value.text));
    else if (isEncrypted && !isEmpty(value)) {
      // A value followed by a comment on the same line cannot be written as a block scalar.
      const isFollowed = /^[ \t]*#/.test(text.slice(leaf.end));
      splices.push({ start: leaf.start, end: leaf.end, text: plainScalar(value, { ...leaf, isFollowed }) });
    }
  }

  for (const comment of document.comments) {
    const plain = openComment(comment, document, dataKey);
    if (plain !== undefined) splices.push({ start: comment.start, end: comment.end, text: `#${plain.text}` });
  }

  if (document.metadata !== undefined)
    splices.push({ start: document.metadata.start, end: document.metadata.end, text: '' });
  return applySplices(text, splices);
}

/** Also handles multi-document files, and unstructured files, whose text SOPS stores under `data`. */
export async function decryptSops(text: string, file: string, identities: Identities): Promise<string> {
  const opened = await openDocuments(documentsIn(text), file, (keys) => unwrapKey(keys, file, identities));
  const [only, ...others] = opened[0]?.values ?? [];
  const isText = !/\.(ya?ml|json)$/.test(file) && only?.leaf.path.join('.') === 'data' && others.length === 0;
  if (isText && only.value.type === 'str') return only.value.text;
  return opened.map((one) => plainText(one)).join('---\n');
}

/** Comments above the first `---`, such as an editor's schema line, belong to the first document. */
function documentsIn(text: string): readonly string[] {
  const texts = text.split(/^---\s*?\n/m).filter((part) => part.trim() !== '');
  const withValues = texts.filter((part) => /^\s*[^\s#]/m.test(part));

  return withValues.length > 1 ? texts : [text];
}

/** Applies the splices, and updates only the timestamp and MAC in the sops block. `leaves` are the values after the edit. */
export function resealSops(
  opened: OpenedSops,
  splices: readonly Splice[],
  leaves: readonly MacLeaf[],
  context: SopsContext,
): string {
  const { document, metadata } = opened;
  if (document.metadata === undefined) throw new IchorError('internal', 'the SOPS file has no sops block');

  const { mac, lastModified } = encryptMac(computeMac(leaves, metadata.macOnlyEncrypted), opened.dataKey, context);
  const block = opened.text.slice(document.metadata.start, document.metadata.end);
  const renewed = block
    .replace(/^( +)lastmodified: .*$/m, (_, indent: string) => `${indent}lastmodified: "${lastModified}"`)
    .replace(/^( +)mac: .*$/m, (_, indent: string) => `${indent}mac: ${mac}`);
  if (!renewed.includes(mac))
    throw new IchorError('invalid-input', `${opened.file}: its sops block is not in the form that sops writes`);

  return applySplices(opened.text, [
    ...splices,
    { start: document.metadata.start, end: document.metadata.end, text: renewed },
  ]);
}

export interface MacLeaf {
  readonly value: SopsValue;
  readonly isEncrypted: boolean;
}

export function encryptLeaf(
  leaf: Pick<Leaf, 'start' | 'end' | 'isFlow' | 'path'>,
  value: SopsValue,
  dataKey: Uint8Array,
  random: Random,
): Splice {
  if (value.type === 'null') return { start: leaf.start, end: leaf.end, text: 'null' };

  const encrypted = encryptText(value, dataKey, additionalDataFor(leaf.path), random);
  return {
    start: leaf.start,
    end: leaf.end,
    text: encrypted === '' || leaf.isFlow ? JSON.stringify(encrypted) : encrypted,
  };
}

export function requireMatcher(rule: EncryptionRule, file: string): (path: readonly string[]) => boolean {
  const matcher = ruleMatcher(rule);
  if (matcher !== undefined) return matcher;

  throw new IchorError(
    'invalid-input',
    `${file}: ${rule.key} is a comment-based rule, which Ichor can read but not write`,
    {
      hint: 'Use encrypted_regex or unencrypted_regex, or change the file with sops itself.',
    },
  );
}

function encryptComment(comment: Comment, dataKey: Uint8Array, random: Random): Splice {
  const encrypted = encryptText(
    { type: 'comment', text: comment.text },
    dataKey,
    additionalDataFor(comment.path),
    random,
  );
  return { start: comment.start, end: comment.end, text: `#${encrypted}` };
}

function openLeaf(leaf: Leaf, isEncryptedByRule: boolean | undefined, dataKey: Uint8Array, file: string): OpenedLeaf {
  const { value } = leaf;
  const isEncrypted = isEncryptedByRule ?? (value.type === 'str' && isEncryptedText(value.text));
  if (!isEncrypted || value.type === 'null' || (value.type === 'str' && value.text === ''))
    return { leaf, value, isEncrypted };

  const plain = value.type === 'str' ? decryptText(value.text, dataKey, additionalDataFor(leaf.path)) : undefined;
  if (plain === undefined) {
    throw new IchorError('invalid-input', `${file}: ${leaf.path.join('.')} cannot be decrypted`, {
      hint:
        value.type === 'str' && value.text.startsWith('ENC[')
          ? 'The value was moved from another key, or is damaged.'
          : handEditHint(file),
    });
  }

  return { leaf, value: typedValue(plain.type, plain.text, `${file}: ${leaf.path.join('.')}`), isEncrypted };
}

/** The MAC does not cover such a value, so Ichor never adopts it. */
export function handEditHint(file: string): string {
  return `The value was written in plaintext after the file was encrypted. Undo that edit, then pipe the value to \`ichor secrets set ${shellWord(file)} KEY\`, or edit the file with sops.`;
}

function typedValue(type: string, text: string, where: string): OpenedLeaf['value'] {
  switch (type) {
    case 'str':
    case 'bytes':
      return { type: 'str', text };
    case 'int':
    case 'float':
    case 'time':
    case 'comment':
      return { type, text };
    case 'bool': {
      const value = resolvePlain(text);
      if (value.type === 'bool') return value;
      break;
    }
  }
  throw new IchorError('invalid-input', `${where} is encrypted as the unknown type "${type}"`);
}

/** SOPS leaves nulls and empty strings as they are. */
function isEmpty(value: SopsValue): boolean {
  return value.type === 'null' || value.text === '';
}

function isValue(opened: OpenedLeaf): opened is OpenedLeaf & MacLeaf {
  return opened.value.type !== 'comment';
}

/** Tries the expected path first, then all others, because yaml.v3 attaches some comments to unexpected collections. */
export function openComment(
  comment: Comment,
  document: SopsDocument,
  dataKey: Uint8Array,
): (Decrypted & { readonly place: string }) | undefined {
  if (!isEncryptedText(comment.text)) return undefined;

  const places = new Set([comment.path, ...document.collections.map(({ path }) => path)].map(additionalDataFor));
  for (const place of places) {
    const plain = decryptText(comment.text, dataKey, place);
    if (plain !== undefined) return { ...plain, place };
  }

  return undefined;
}

/** SOPS stores a comment inside a list as a list item. This turns the item back into a comment. */
function commentItem(text: string, leaf: Leaf, comment: string): Splice {
  return { start: text.lastIndexOf('-', leaf.start), end: leaf.end, text: `#${comment}` };
}

const MAC_ONLY_ENCRYPTED_PREFIX = createHash('sha256').update('sops').digest();

/** SHA-512 over all values in order. With `isOnlyEncrypted`, hashes a fixed prefix followed by just the encrypted values. */
function computeMac(leaves: readonly MacLeaf[], isOnlyEncrypted: boolean): string {
  const hash = createHash('sha512');
  if (isOnlyEncrypted) hash.update(MAC_ONLY_ENCRYPTED_PREFIX);
  for (const { value, isEncrypted } of leaves) if (!isOnlyEncrypted || isEncrypted) hash.update(macBytes(value));
  return hash.digest('hex').toUpperCase();
}

export function macOf({ values, metadata }: Pick<OpenedSops, 'values' | 'metadata'>): string {
  return computeMac(values.filter(isValue), metadata.macOnlyEncrypted);
}

export function encryptMac(
  mac: string,
  dataKey: Uint8Array,
  context: SopsContext,
): Pick<SopsMetadata, 'mac' | 'lastModified'> {
  const lastModified = context.now.toISOString().replace(/\.\d+Z$/, 'Z');
  return { lastModified, mac: encryptText({ type: 'str', text: mac }, dataKey, lastModified, context.random) };
}

/** Normalises the timestamp as Go does before binding the MAC to it: +00:00 becomes Z. */
function goTime(text: string): string {
  return text.replace(/\.\d+/, '').replace(/[-+]00:00$/, 'Z');
}

function isSameText(left: string, right: string): boolean {
  const a = Buffer.from(left);
  const b = Buffer.from(right);
  return a.length === b.length && timingSafeEqual(a, b);
}
