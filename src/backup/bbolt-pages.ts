/**
 * Decodes single pages of bbolt, the file format of etcd's database (etcd-io/bbolt internal/common/{meta,page,bucket}.go). Numbers are
 * little-endian, as on amd64 and arm64. Nothing here throws on bad bytes.
 */

export interface Meta {
  readonly pageSize: number;
  /** The root page of the bucket that lists all buckets. */
  readonly root: number;
  /** The page of the free list. Undefined if the list is not stored, which is etcd's default. */
  readonly freeList: number | undefined;
  /** The file may be longer; what follows these pages is unused. */
  readonly pageCount: number;
  readonly transaction: bigint;
}

export interface PageHeader {
  readonly kind: 'meta' | 'branch' | 'leaf' | 'free-list';
  /** The number of pages occupied: more than 1 for large values. */
  readonly span: number;
}

export interface Branch {
  readonly key: Buffer;
  readonly child: number;
}

export interface LeafEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
}

/** The bytes at the start of a page that `parseMeta` needs. */
export const META_BYTES = 80;
export const PAGE_SIZES: readonly number[] = [4096, 8192, 16_384, 32_768, 65_536];

const MAGIC = 0xed_0c_da_ed;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const NO_FREE_LIST = 0xff_ff_ff_ff_ff_ff_ff_ffn;
/** 256 GiB at the smallest page size. Tables are allocated by the page count, so it needs a limit. */
const MAX_PAGES = 2 ** 26;
const KINDS: ReadonlyMap<number, PageHeader['kind']> = new Map([
  [0x01, 'branch'],
  [0x02, 'leaf'],
  [0x04, 'meta'],
  [0x10, 'free-list'],
]);

export function hasMagic(page: Buffer): boolean {
  return page.length >= HEADER_BYTES + 4 && page.readUInt32LE(HEADER_BYTES) === MAGIC;
}

/** Undefined unless magic number, version and checksum are right. */
export function parseMeta(page: Buffer): Meta | undefined {
  if (page.length < META_BYTES || !hasMagic(page) || page.readUInt32LE(20) !== 2) return undefined;
  if (fnv1a(page.subarray(16, 72)) !== page.readBigUInt64LE(72)) return undefined;

  const pageSize = page.readUInt32LE(24);
  const pageCount = numberAt(page, 56);
  if (!PAGE_SIZES.includes(pageSize) || pageCount > MAX_PAGES) return undefined;

  const freeList = page.readBigUInt64LE(48) === NO_FREE_LIST ? undefined : numberAt(page, 48);
  return { pageSize, root: numberAt(page, 32), freeList, pageCount, transaction: page.readBigUInt64LE(64) };
}

/** Undefined when these bytes do not begin the page `id`: they are unused, or continue an earlier page. */
export function parseHeader(page: Buffer, id: number): PageHeader | undefined {
  const kind = numberAt(page, 0) === id ? KINDS.get(page.readUInt16LE(8)) : undefined;
  return kind === undefined ? undefined : { kind, span: page.readUInt32LE(12) + 1 };
}

/** Undefined when an element points outside the page. */
export function parseBranch(page: Buffer): readonly Branch[] | undefined {
  return parseElements(page, (at) => {
    const key = slice(page, at + page.readUInt32LE(at), page.readUInt32LE(at + 4));
    return key && { key, child: numberAt(page, at + 8) };
  });
}

/** Undefined when an element points outside the page. */
export function parseLeaf(page: Buffer): readonly LeafEntry[] | undefined {
  return parseElements(page, (at) => {
    const start = at + page.readUInt32LE(at + 4);
    const key = slice(page, start, page.readUInt32LE(at + 8));
    const value = key && slice(page, start + key.length, page.readUInt32LE(at + 12));
    return key && value && { key, value, isBucket: (page.readUInt32LE(at) & 1) === 1 };
  });
}

/** The root page of a bucket, or the entries of a small one that is stored in the value itself. */
export function parseBucket(value: Buffer): number | readonly LeafEntry[] | undefined {
  if (value.length < 16) return undefined;
  const root = numberAt(value, 0);
  return root === 0 ? parseLeaf(value.subarray(16)) : root;
}

export function parseFreeList(page: Buffer): readonly number[] | undefined {
  // A count that does not fit into the header comes first in the list.
  const isLong = page.readUInt16LE(10) === 0xff_ff;
  const count = isLong ? numberAt(page, HEADER_BYTES) : page.readUInt16LE(10);
  const ids = slice(page, HEADER_BYTES + (isLong ? 8 : 0), count * 8);
  return ids && Array.from({ length: count }, (_, index) => numberAt(ids, index * 8));
}

function parseElements<T>(page: Buffer, parse: (at: number) => T | undefined): readonly T[] | undefined {
  if (page.length < HEADER_BYTES) return undefined;

  const end = HEADER_BYTES + page.readUInt16LE(10) * ELEMENT_BYTES;
  if (end > page.length) return undefined;

  const elements: T[] = [];
  for (let at = HEADER_BYTES; at < end; at += ELEMENT_BYTES) {
    const element = parse(at);
    if (element === undefined) return undefined;
    elements.push(element);
  }

  return elements;
}

function slice(bytes: Buffer, start: number, length: number): Buffer | undefined {
  return start + length <= bytes.length ? bytes.subarray(start, start + length) : undefined;
}

function numberAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
}

function fnv1a(bytes: Buffer): bigint {
  let hash = 0xcb_f2_9c_e4_84_22_23_25n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x1_00_00_00_01_b3n);
  return hash;
}
