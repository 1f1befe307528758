/**
 * Changes the data key and the recipients of a SOPS file. Git keeps every version, so whoever once was a recipient knows the data key of that
 * time, and reads all that is ever encrypted with it.
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { canEncryptFor } from '../age.ts';
import { additionalDataFor, decryptText, encryptText } from './cipher.ts';
import { wrapKey } from './data-key.ts';
import { readSopsDocument } from './document.ts';
import { encryptMac, macOf, openComment, type OpenedSops, type SopsContext } from './file.ts';
import { renderJsonMetadata, renderMetadata, type SopsMetadata } from './metadata.ts';
import { applySplices, type Splice } from './splice.ts';

/** The file under a new data key, ready for a new value. It is returned as it is if a new key would lock out one of its recipients. */
export async function withNewDataKey(opened: OpenedSops, context: SopsContext): Promise<OpenedSops> {
  const { age, otherKeys, keyGroups } = opened.metadata;
  const recipients = age.map(({ recipient }) => recipient);
  const canRenew = keyGroups === undefined && otherKeys.length === 0 && (await canEncryptFor(recipients));
  return canRenew ? reencrypt(opened, recipients, context) : opened;
}

/** Re-encrypts the file with a new data key. The recipients stay unless others are given. */
export async function rotateSops(
  opened: OpenedSops,
  context: SopsContext,
  recipients: readonly string[] = opened.metadata.age.map(({ recipient }) => recipient),
): Promise<string> {
  refuseOtherKeys(opened);
  return (await reencrypt(opened, recipients, context)).text;
}

/** The file gets a new data key if a recipient goes, unless one stays for which Ichor cannot encrypt. An addition leaves the values untouched. */
export async function changeRecipients(
  opened: OpenedSops,
  recipients: readonly string[],
  context: SopsContext,
): Promise<string> {
  refuseOtherKeys(opened);
  const { metadata } = opened;
  const kept = metadata.age.filter((entry) => recipients.includes(entry.recipient));
  if (kept.length < metadata.age.length && (await canEncryptFor(recipients)))
    return rotateSops(opened, context, recipients);
  const added = recipients.filter((recipient) => !kept.some((entry) => entry.recipient === recipient));
  const age = [...kept, ...(await wrapKey(opened.dataKey, added, kept.length > 0))];
  return applySplices(opened.text, [metadataSplice(opened, { ...metadata, age })]);
}

/** How sops gives a file the keys of its rule. `updatekeys` alone would keep the data key. */
export function sopsRekeyCommand(file: string): string {
  return `sops updatekeys ${shellWord(file)} && sops rotate --in-place ${shellWord(file)}`;
}

/** Replaces each ciphertext where it stands, so the file's layout and rule do not matter. */
async function reencrypt(opened: OpenedSops, recipients: readonly string[], context: SopsContext): Promise<OpenedSops> {
  const { random } = context;
  const dataKey = random.bytes(32);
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
  const age = await wrapKey(dataKey, recipients);
  const metadata = { ...opened.metadata, age, ...encryptMac(macOf(opened), dataKey, context) };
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

function refuseOtherKeys({ file, metadata: { keyGroups, otherKeys } }: OpenedSops): void {
  if (keyGroups === undefined && otherKeys.length === 0) return;
  const why =
    keyGroups === undefined
      ? `is also encrypted for ${otherKeys.join(', ')} keys, and Ichor can encrypt only for age keys`
      : 'splits its key among key groups, which Ichor can read but not change';
  throw new IchorError('invalid-input', `${file} ${why}`, {
    hint: `Nothing was changed. List the keys in .sops.yaml, and run \`${sopsRekeyCommand(file)}\`.`,
  });
}
