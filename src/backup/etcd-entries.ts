/** The entries of etcd's bucket `key`: a revision, and a protobuf KeyValue (etcd-io/etcd server/storage/mvcc/revision.go). */
import type { LeafEntry } from './bbolt-pages.ts';

/** The wire type of each field of KeyValue, by its number: key, create and mod revision, version, value, lease. */
const WIRE_TYPES = [undefined, 2, 0, 0, 0, 2, 0];
const EMPTY = Buffer.alloc(0);

export interface KeyValue {
  readonly revision: number;
  readonly isDeletion: boolean;
  /** `key` and `value` are views into the page's buffer. */
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Whether etcd's restore can decode the entry. */
export function isRevisionEntry(entry: LeafEntry): boolean {
  return readKeyValue(entry) !== undefined;
}

/** Undefined for an entry of another bucket, and for one that etcd cannot decode. */
export function readKeyValue({ key, value: bytes }: LeafEntry): KeyValue | undefined {
  // A deletion has one more byte.
  if ((key.length !== 17 && key.length !== 18) || key[8] !== 0x5f) return undefined;

  const fields: Buffer[] = [];
  let at = 0;

  while (at < bytes.length) {
    const tag = bytes.readUInt8(at);
    const number = readVarint(bytes, at + 1);
    if (number === undefined || WIRE_TYPES[tag >> 3] !== (tag & 7)) return undefined;
    at = number.end + ((tag & 7) === 2 ? number.value : 0);
    if ((tag & 7) === 2) fields[tag >> 3] = bytes.subarray(number.end, at);
  }

  if (at !== bytes.length) return undefined;

  const revision = key.readUInt32BE(0) * 2 ** 32 + key.readUInt32BE(4);
  return { revision, isDeletion: key.length === 18, key: fields[1] ?? EMPTY, value: fields[5] ?? EMPTY };
}

function readVarint(bytes: Buffer, start: number): { readonly value: number; readonly end: number } | undefined {
  let value = 0;
  for (let at = start; at < Math.min(start + 10, bytes.length); at += 1) {
    const byte = bytes.readUInt8(at);
    value += (byte & 0x7f) * 128 ** (at - start);
    if (byte < 0x80) return { value, end: at + 1 };
  }

  return undefined;
}
