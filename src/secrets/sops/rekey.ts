/**
 * Changes the data key and the recipients of a SOPS file. Git keeps every version, so whoever once was a recipient knows the data key of that
 * time, and reads all that is ever encrypted with it.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { canEncryptFor } from '../age.ts';
import { additionalDataFor, decryptText, encryptText } from './cipher.ts';
import { ageKeysInstead, isFailureOfSops, needsSops, newDataKey, recipientsOf, wrapKey } from './data-key.ts';
import { readSopsDocument } from './document.ts';
import { encryptMac, macOf, openComment, readBack, type OpenedSops, type SopsContext } from './file.ts';
import type { SopsRecipients } from './key-rule.ts';
import { keysOfAge, renderJsonMetadata, renderMetadata, type SopsMetadata } from './metadata.ts';
import type { DataKey } from './program.ts';
import { applySplices, type Splice } from './splice.ts';
import { NOTHING_CHANGED } from '../../base/no-change.ts';

export interface Rekeyed {
  readonly opened: OpenedSops;
  /** Why the file keeps its data key. */
  readonly whyKeyStays?: string;
}

/**
 * The file under a new data key, ready for a new value. It stays as it is if `sops` cannot wrap one for every recipient. The writes of one
 * command share a key from `sops`, since reading each back may cost a PIN.
 */
export async function withNewDataKey(opened: OpenedSops, context: SopsContext): Promise<Rekeyed> {
  try {
    const key = await newDataKey(recipientsOf(opened.metadata.keys), context, opened.file);
    return { opened: reencrypt(opened, key, context) };
  } catch (reason) {
    if (!isFailureOfSops(reason)) throw reason;
    return { opened, whyKeyStays: messageOf(reason.cause) };
  }
}

/** Re-encrypts the file with a new data key. The recipients stay unless others are given. */
export async function rotateSops(
  opened: OpenedSops,
  context: SopsContext,
  recipients?: readonly string[],
): Promise<string> {
  if (recipients !== undefined) refuseOtherKeys(opened);
  const wanted = recipients === undefined ? recipientsOf(opened.metadata.keys) : { recipients };
  return encryptAgain(opened, wanted, context);
}

/**
 * The file gets a new data key if a recipient goes, or if `sops` adds one. Without that program, the age recipients of a file that has no
 * others change under the old key. An addition of plain age keys leaves the values untouched.
 */
export async function changeRecipients(
  opened: OpenedSops,
  wanted: SopsRecipients,
  context: SopsContext,
): Promise<{ readonly text: string; readonly whyKeyStays?: string }> {
  const { metadata } = opened;
  const { recipients } = wanted;
  const isAllAge = recipientsOf(metadata.keys).allKeys === undefined;
  const kept = metadata.keys.age.filter((entry) => recipients.includes(entry.recipient));
  const added = recipients.filter((recipient) => !kept.some((entry) => entry.recipient === recipient));
  const isRemoval = kept.length < metadata.keys.age.length;
  const add = async (): Promise<string> => {
    const keys = keysOfAge([...kept, ...(await wrapKey(opened.dataKey, added, kept.length > 0))]);
    const text = applySplices(opened.text, [metadataSplice(opened, { ...metadata, keys })]);

    return readBack(text, { dataKey: opened.dataKey, keys }, opened.file);
  };
  if (isAllAge && !isRemoval && !(await needsSops({ ...wanted, recipients: added }))) return { text: await add() };

  try {
    return { text: await encryptAgain(opened, wanted, context) };
  } catch (reason) {
    if (!isFailureOfSops(reason) || !isAllAge || recipients.length === 0) throw reason;
    if (added.length > 0) await ageKeysInstead({ ...wanted, recipients: added }, reason);
    if (!isRemoval) return { text: await add() };
    if (!(await canEncryptFor(recipients))) return { text: await add(), whyKeyStays: messageOf(reason.cause) };
    return { text: await encryptAgain(opened, { recipients: await ageKeysInstead(wanted, reason) }, context) };
  }
}

async function encryptAgain(opened: OpenedSops, wanted: SopsRecipients, context: SopsContext): Promise<string> {
  const key = await newDataKey(wanted, context);
  return readBack(reencrypt(opened, key, context).text, key, context.file);
}

/** How sops gives a file the keys of its rule. `updatekeys` alone would keep the data key. */
export function sopsRekeyCommand(file: string): string {
  return `sops updatekeys ${shellWord(file)} && sops rotate --in-place ${shellWord(file)}`;
}

/** Replaces each ciphertext where it stands, so the file's layout and rule do not matter. */
function reencrypt(opened: OpenedSops, { dataKey, keys }: DataKey, context: SopsContext): OpenedSops {
  const { random } = context;
  const splices: Splice[] = [];

  for (const { leaf, isEncrypted } of opened.values) {
    const place = additionalDataFor(leaf.path);
    const plain = isEncrypted && leaf.value.type === 'str' && decryptText(leaf.value.text, opened.dataKey, place);
    if (!plain) continue;
    const text = encryptText(plain, dataKey, place, random);
    splices.push({ ...leaf, text: leaf.isFlow ? JSON.stringify(text) : text });
  }

  for (const comment of opened.document.comments) {
    const plain = openComment(comment, opened.document, opened.dataKey);
    if (plain) splices.push({ ...comment, text: `#${encryptText(plain, dataKey, plain.place, random)}` });
  }

  const metadata = { ...opened.metadata, keys, ...encryptMac(macOf(opened), dataKey, context) };
  const text = applySplices(opened.text, [...splices, metadataSplice(opened, metadata)]);
  const document = readSopsDocument(text, opened.file);
  const values = opened.values.map((one, index) => ({ ...one, leaf: document.leaves[index] ?? one.leaf }));

  return { file: opened.file, text, document, metadata, dataKey, values };
}

function metadataSplice({ document }: OpenedSops, metadata: SopsMetadata): Splice {
  if (document.metadata === undefined) throw new IchorError('internal', 'the SOPS file has no sops block');
  const { start, end } = document.metadata;
  if (document.collections[0]?.isFlow !== true) return { start, end, text: renderMetadata(metadata) };
  return { start, end, text: `${document.text[start] === ',' ? ',\n\t' : ''}${renderJsonMetadata(metadata)}` };
}

/** A list of age recipients would drop the file's other keys unasked. */
export function refuseOtherKeys({ file, metadata }: OpenedSops): void {
  const { keyGroups, otherKeys } = metadata.keys;
  if (keyGroups === undefined && otherKeys.length === 0) return;

  const why =
    keyGroups === undefined
      ? `is also encrypted for ${otherKeys.join(', ')} keys, which --age cannot specify`
      : 'splits its key among key groups, which --age cannot specify';
  throw new IchorError('invalid-input', `${file} ${why}`, {
    hint: `${NOTHING_CHANGED} List the keys in .sops.yaml, and run \`ichor secrets recipients ${shellWord(file)}\`.`,
  });
}
