/**
 * Reads the list of snapshots from a restic repository, so that Ichor knows the backups while the cluster is down. It reads no file's data
 * and writes nothing. The format is that of restic's design document (doc/design.rst, "Keys, Encryption and MAC").
 */
import { createCipheriv, createDecipheriv, scrypt, timingSafeEqual } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { poly1305 } from '@noble/ciphers/_poly1305.js';
import { zstdDecompressSync } from 'node:zlib';
import pLimit from 'p-limit';
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, textField, type Fields } from '../../base/record.ts';
import type { BackupPlace } from '../places/port.ts';
import { WrongPasswordError } from './port.ts';

const IV_BYTES = 16;
const MAC_BYTES = 16;
/** The first byte of a compressed file. An uncompressed one begins with its JSON. */
const COMPRESSED = 2;
const PARALLEL_READS = 32;
/** restic calibrates scrypt to 60 MiB. A key file that asks for much more is not restic's. */
const MAX_SCRYPT_BYTES = 2 ** 28;

/** Opens a folder of the repository: `keys` or `snapshots`. */
export type OpenFolder = (name: string) => Promise<BackupPlace>;

interface Key {
  readonly encrypt: Buffer;
  readonly k: Buffer;
  readonly r: Buffer;
}

export interface ResticSnapshot {
  readonly id: string;
  /** restic's JSON. */
  readonly fields: Fields;
}

/** Files are named by their content, so a reader that is kept fetches each only once. */
export class ResticReader {
  readonly #keys = new Map<string, Key | undefined>();
  readonly #snapshots: Map<string, Fields>;
  /** The number of snapshots that the last call has listed and not read, as after a timeout. */
  unreadCount = 0;

  /** `known` are those that an earlier reader has read. They count only while the repository lists them. */
  constructor(known: readonly ResticSnapshot[] = []) {
    this.#snapshots = new Map(known.map(({ id, fields }) => [id, fields]));
  }

  get known(): readonly ResticSnapshot[] {
    return [...this.#snapshots].map(([id, fields]) => ({ id, fields }));
  }

  /** Empty if there is no repository. Rejects with `WrongPasswordError` if the password opens none of its keys. */
  async snapshots(open: OpenFolder, password: () => Promise<string>): Promise<readonly ResticSnapshot[]> {
    this.unreadCount = 0;
    const [keys, place] = await Promise.all([open('keys'), open('snapshots')]);
    const [key, files] = await Promise.all([this.#masterKey(keys, password), place.list()]);
    if (key === undefined) return [];

    const ids = new Set(files.map(({ name }) => name).filter(isResticId));
    for (const id of this.#snapshots.keys()) if (!ids.has(id)) this.#snapshots.delete(id);

    const unread = [...ids].filter((id) => !this.#snapshots.has(id));
    const limit = pLimit(PARALLEL_READS);
    this.unreadCount = unread.length;

    await limit
      .map(unread, async (id) => {
        const fields = await readSnapshot(place, id, key);
        if (fields !== undefined) this.#snapshots.set(id, fields);
        this.unreadCount -= 1;
      })
      .finally(() => limit.clearQueue());

    return this.known;
  }

  async #masterKey(place: BackupPlace, password: () => Promise<string>): Promise<Key | undefined> {
    const ids = (await place.list()).map(({ name }) => name).filter(isResticId);
    if (ids.length === 0) return undefined;

    const secret = await password();
    for (const id of ids) {
      const attempt = `${id} ${secret}`;
      if (!this.#keys.has(attempt)) this.#keys.set(attempt, await openKeyFile(await buffer(place.read(id)), secret));

      const key = this.#keys.get(attempt);
      if (key !== undefined) return key;
    }

    throw new WrongPasswordError('secret-unavailable', `the password opens no key in ${place.locate()}`);
  }
}

function isResticId(name: string): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}

/** Undefined if the password is not this key's, or the file is damaged. */
async function openKeyFile(content: Buffer, password: string): Promise<Key | undefined> {
  const file = parseJson(content);
  if (file === undefined) return undefined;

  const cost = { N: Number(file['N']), r: Number(file['r']), p: Number(file['p']), maxmem: MAX_SCRYPT_BYTES };
  const derived = await new Promise<Buffer>((resolve, reject) => {
    // restic trims the password.
    scrypt(password.trim(), bytesOf(file, 'salt'), 64, cost, (error, key) => (error ? reject(error) : resolve(key)));
  });
  const userKey = { encrypt: derived.subarray(0, 32), k: derived.subarray(32, 48), r: derived.subarray(48) };

  const master = parseJson(decrypt(bytesOf(file, 'data'), userKey));
  const mac = fieldsOf(master?.['mac']);

  return master && { encrypt: bytesOf(master, 'encrypt'), k: bytesOf(mac, 'k'), r: bytesOf(mac, 'r') };
}

/** Undefined for a snapshot that the retention has just removed, or that is damaged. Neither is a backup. */
async function readSnapshot(place: BackupPlace, id: string, key: Key): Promise<Fields | undefined> {
  const content = await buffer(place.read(id)).catch((reason: unknown) => {
    if (reason instanceof IchorError && reason.code === 'not-found') return undefined;
    throw reason;
  });
  const plain = content && decrypt(content, key);

  return parseJson(plain?.[0] === COMPRESSED ? zstdDecompressSync(plain.subarray(1)) : plain);
}

/** AES-256-CTR with Poly1305-AES. Undefined unless the MAC is right. */
function decrypt(content: Buffer, { encrypt, k, r }: Key): Buffer | undefined {
  if (content.length < IV_BYTES + MAC_BYTES) return undefined;

  const iv = content.subarray(0, IV_BYTES);
  const ciphertext = content.subarray(IV_BYTES, -MAC_BYTES);

  const pad = createCipheriv('aes-128-ecb', k, null).setAutoPadding(false).update(iv);
  const mac = poly1305(ciphertext, Buffer.concat([r, pad]));
  if (!timingSafeEqual(mac, content.subarray(-MAC_BYTES))) return undefined;

  return createDecipheriv('aes-256-ctr', encrypt, iv).update(ciphertext);
}

function parseJson(content: Buffer | undefined): Fields | undefined {
  try {
    return content && fieldsOf(JSON.parse(content.toString()));
  } catch {
    return undefined;
  }
}

function bytesOf(fields: Fields, name: string): Buffer {
  return Buffer.from(textField(fields, name) ?? '', 'base64');
}
