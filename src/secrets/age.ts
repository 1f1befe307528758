/** Whole-file age encryption. The library is loaded lazily, since most commands do not need it. */
import type { Encrypter } from 'age-encryption';
import { IchorError, messageOf } from '../base/errors.ts';
import type { Identities } from './identities.ts';

export async function recipientOf(identity: string): Promise<string> {
  const { identityToRecipient } = await import('age-encryption');
  return identityToRecipient(identity);
}

/** Makes a new identity and its recipient. */
export async function generateIdentity(): Promise<{ readonly identity: string; readonly recipient: string }> {
  const age = await import('age-encryption');
  const identity = await age.generateX25519Identity();
  return { identity, recipient: await age.identityToRecipient(identity) };
}

export interface AgeEncryption {
  readonly recipients: readonly string[];
  /** Text armour instead of binary. */
  readonly armor?: boolean;
}

export async function encryptAge(content: Uint8Array | string, options: AgeEncryption): Promise<Uint8Array> {
  const { armor } = await import('age-encryption');
  const encrypter = await encrypterFor(options.recipients);
  const file = await encrypter.encrypt(typeof content === 'string' ? new TextEncoder().encode(content) : content);
  return options.armor === true ? new TextEncoder().encode(armor.encode(file)) : file;
}

/** Encrypts a stream, for files that may not fit in memory. */
export async function encryptAgeStream(
  chunks: AsyncIterable<Uint8Array>,
  recipients: readonly string[],
): Promise<AsyncIterable<Uint8Array>> {
  const encrypter = await encrypterFor(recipients);
  return encrypter.encrypt(ReadableStream.from(chunks));
}

/** False if one of them is an SSH key, a plugin's key or no age recipient at all. */
export function canEncryptFor(recipients: readonly string[]): Promise<boolean> {
  return encrypterFor(recipients).then(
    () => true,
    () => false,
  );
}

async function encrypterFor(recipients: readonly string[]): Promise<Encrypter> {
  const age = await import('age-encryption');
  const encrypter = new age.Encrypter();
  if (recipients.length === 0)
    throw new IchorError('invalid-input', 'no recipients to encrypt for', {
      hint: 'Specify at least one age recipient (age1…).',
    });

  for (const recipient of recipients) {
    try {
      encrypter.addRecipient(recipient);
    } catch (cause) {
      // Quote the text only if it looks like a public key, since the user may have passed a private key by mistake.
      const shown = /^(?:age1|ssh-)/.test(recipient) ? `"${recipient}"` : 'a value that does not begin with age1';
      throw new IchorError('invalid-input', `${shown} is not a supported age recipient`, {
        hint: 'Recipients begin with age1. The keys of SSH and of plugins work only for SOPS files, not for backups or other files.',
        cause,
      });
    }
  }

  return encrypter;
}

/** Decrypts a binary or armoured file. Returns undefined if no identity matches, and throws if the file is damaged. */
export async function decryptAge(file: Uint8Array, identities: readonly string[]): Promise<Uint8Array | undefined> {
  const { Decrypter, armor } = await import('age-encryption');
  const text = new TextDecoder().decode(file.slice(0, 64));

  try {
    const binary = text.trimStart().startsWith('-----BEGIN AGE') ? armor.decode(new TextDecoder().decode(file)) : file;
    const decrypter = new Decrypter();
    for (const identity of identities) decrypter.addIdentity(identity);

    // Given bytes, age collects its result with a `Response`, which loads all of Node's `fetch`.
    const chunks: Uint8Array[] = [];
    for await (const chunk of await decrypter.decrypt(ReadableStream.from([binary]))) chunks.push(chunk);
    return new Uint8Array(Buffer.concat(chunks));
  } catch (cause) {
    if (messageOf(cause).includes('no identity matched')) return undefined;
    throw new IchorError('invalid-input', `the age file is damaged or of an unknown kind: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Decrypts a binary stream, for files that may not fit in memory. Throws if no identity matches or the file is damaged. */
export async function* decryptAgeStream(
  chunks: AsyncIterable<Uint8Array>,
  file: string,
  { keys, looked }: Identities,
): AsyncGenerator<Uint8Array> {
  const { Decrypter } = await import('age-encryption');
  try {
    const decrypter = new Decrypter();
    for (const key of keys) decrypter.addIdentity(key);
    yield* await decrypter.decrypt(ReadableStream.from(chunks));
  } catch (cause) {
    // The source has failed, not the decryption.
    if (cause instanceof IchorError) throw cause;
    if (messageOf(cause).includes('no identity matched'))
      throw new IchorError('secret-unavailable', `${file} is encrypted, and no available age key decrypts it`, {
        hint: `Looked in: ${looked.join('; ') || 'nowhere'}. Set SOPS_AGE_KEY_FILE to the file with its key.`,
      });

    throw new IchorError('invalid-input', `${file} cannot be decrypted (age reports "${messageOf(cause)}")`, {
      cause,
      hint: 'The file is truncated, damaged, or ASCII-armored. Use another copy, or try `age --decrypt`.',
    });
  }
}

export function isAgeFile(file: Uint8Array): boolean {
  const head = new TextDecoder().decode(file.slice(0, 40)).trimStart();
  return head.startsWith('age-encryption.org/v1\n') || head.startsWith('-----BEGIN AGE ENCRYPTED FILE-----');
}
