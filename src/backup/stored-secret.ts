/** Decrypts a Secret as the API server stores it in etcd (k8s.io/apiserver pkg/storage/value/encrypt). The content is never returned. */
import { createDecipheriv } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { UsedKey } from './contents.ts';

export interface DecryptionKey {
  readonly provider: string;
  readonly name: string;
  /** In base64. */
  readonly secret: string | undefined;
}

/** `untried`: a key of that name exists, but a KMS holds it. */
export type KeyFit = 'decrypts' | 'untried' | 'differs' | 'missing';

type Decrypt = (key: Buffer, data: Buffer, etcdKey: string) => Uint8Array;

const DECRYPT: Readonly<Record<string, Decrypt>> = {
  secretbox: (key, data) => xsalsa20poly1305(key, data.subarray(0, 24)).decrypt(data.subarray(24)),
  aescbc(key, data) {
    const cipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, data.subarray(0, 16));
    return Buffer.concat([cipher.update(data.subarray(16)), cipher.final()]);
  },
  aesgcm(key, data, etcdKey) {
    const size = key.length === 16 ? 128 : key.length === 24 ? 192 : 256;
    const cipher = createDecipheriv(`aes-${size}-gcm`, key, data.subarray(0, 12));
    cipher.setAAD(Buffer.from(etcdKey)).setAuthTag(data.subarray(-16));
    return Buffer.concat([cipher.update(data.subarray(12, -16)), cipher.final()]);
  },
};

/** Like an API server, tries only the keys whose provider and name match the stored value's. */
export function tryDecryptionKeys({ provider, name, sample }: UsedKey, keys: readonly DecryptionKey[]): KeyFit {
  const named = keys.filter((key) => key.provider === provider && key.name === name);
  const decrypt = Object.hasOwn(DECRYPT, provider) ? DECRYPT[provider] : undefined;
  if (named.length === 0) return 'missing';
  if (decrypt === undefined) return 'untried';

  const data = sample.value.subarray(Buffer.byteLength(`k8s:enc:${provider}:v1:${name}:`));
  const decrypts = ({ secret = '' }: DecryptionKey): boolean => {
    try {
      // AES-CBC has no authentication: only the content shows a wrong key. An object is protobuf or JSON.
      const start = Buffer.from(decrypt(Buffer.from(secret, 'base64'), data, sample.key).subarray(0, 4));
      return /^(?:k8s\0|\{"[a-z]{2})/.test(start.toString('latin1'));
    } catch {
      return false;
    }
  };

  return named.some(decrypts) ? 'decrypts' : 'differs';
}
