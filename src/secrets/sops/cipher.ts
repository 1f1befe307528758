/** Encrypts one value as SOPS does: AES-256-GCM with a 32-byte nonce, bound to the value's path. */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Random } from '../../base/system.ts';

export interface Decrypted {
  readonly type: string;
  readonly text: string;
}

const ENCRYPTED = /^ENC\[AES256_GCM,data:(.+),iv:(.+),tag:(.+),type:(.+)\]/;

export function isEncryptedText(text: string): boolean {
  return ENCRYPTED.test(text);
}

/** An empty text stays empty, as SOPS leaves it. */
export function encryptText(value: Decrypted, key: Uint8Array, place: string, random: Random): string {
  if (value.text === '') return '';

  const iv = Buffer.from(random.bytes(32));
  const cipher = createCipheriv('aes-256-gcm', key, iv);
  cipher.setAAD(Buffer.from(place, 'utf8'));
  const data = Buffer.concat([cipher.update(value.text, 'utf8'), cipher.final()]);
  const tag = cipher.getAuthTag();

  return `ENC[AES256_GCM,data:${data.toString('base64')},iv:${iv.toString('base64')},tag:${tag.toString('base64')},type:${value.type}]`;
}

/** Returns undefined if the text is not a SOPS value, or if the key or path is wrong. */
export function decryptText(text: string, key: Uint8Array, place: string): Decrypted | undefined {
  const match = ENCRYPTED.exec(text);
  if (match === null) return undefined;

  const [, data = '', iv = '', tag = '', type = ''] = match;
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, Buffer.from(iv, 'base64'), { authTagLength: 16 });
    decipher.setAAD(Buffer.from(place, 'utf8'));
    decipher.setAuthTag(Buffer.from(tag, 'base64'));
    const plain = Buffer.concat([decipher.update(Buffer.from(data, 'base64')), decipher.final()]);
    return { type, text: plain.toString('utf8') };
  } catch {
    // GCM fails the same way for a wrong key, path, nonce or ciphertext, so the caller reports the error.
    return undefined;
  }
}

/** The GCM additional data of a value: its keys joined by colons, with a trailing colon. List indices are omitted. */
export function additionalDataFor(path: readonly string[]): string {
  return `${path.join(':')}:`;
}
