/** Finds the recipients that can decrypt a cluster's secrets. The cluster's other files are encrypted for the same recipients. */
import { recipientOf } from './age.ts';
import type { Identities } from './identities.ts';
import { recipientsOf } from './sops/data-key.ts';
import type { SopsRecipients } from './sops/key-rule.ts';
import { readSopsDocument } from './sops/document.ts';
import { isSopsText } from './sops/file.ts';
import { readMetadata } from './sops/metadata.ts';

/** Returns undefined for an unencrypted file. An age file does not list its recipients, so they are derived from the user's identities. */
export async function recipientsOfFile(
  text: string,
  file: string,
  identities: () => Promise<Identities>,
): Promise<SopsRecipients | undefined> {
  if (isSopsText(text)) {
    const { metadata } = readSopsDocument(text, file);
    return metadata && recipientsOf(readMetadata(metadata.value, file).keys);
  }
  if (!/^\s*-----BEGIN AGE ENCRYPTED FILE-----/.test(text)) return undefined;
  return { recipients: await Promise.all((await identities()).keys.map(recipientOf)) };
}
