/**
 * Keeps a summary of each page of a streamed database (about 40 bytes per 4 KiB), so that the tree can be checked at the end. The pages in use
 * are known only then, so every page with a header is decoded, and a malformed page is not yet an error.
 */
import {
  parseBranch,
  parseBucket,
  parseFreeList,
  parseHeader,
  parseLeaf,
  type LeafEntry,
  type Meta,
  type PageHeader,
} from './bbolt-pages.ts';
import type { EntrySummary } from './contents.ts';
import { isRevisionEntry } from './etcd-entries.ts';

/** A key is stored as its first eight bytes, read as a number. This preserves the order, and in the bucket `key` the number is the revision. */
export interface Leaf {
  readonly kind: 'leaf';
  /** An empty leaf has `first` Infinity and `last` -Infinity. */
  readonly first: number;
  readonly last: number;
  readonly holdsRevisions: boolean;
  readonly buckets: readonly Bucket[];
  readonly summaries: readonly EntrySummary[];
}

type SummarizeEntry = (entry: LeafEntry) => EntrySummary | undefined;

export interface Bucket {
  readonly name: string;
  readonly root: number | Leaf;
}

export type Page = { readonly span: number } & (
  | Leaf
  | { readonly kind: 'meta' }
  | { readonly kind: 'branch'; readonly children: Float64Array; readonly keys: Float64Array }
  | { readonly kind: 'free-list'; readonly ids: readonly number[] }
);

interface OpenPage {
  readonly header: PageHeader;
  readonly id: number;
  readonly chunks: Buffer[];
}

/** Caps the memory used when random bytes look like a page header. By default, etcd's values are at most 1.5 MiB. */
const MAX_PAGE_BYTES = 256 * 2 ** 20;
const MAX_OPEN_PAGES = 64;

/** One typed array per field, indexed by page id. A span of 0 means that the page is not in the table. */
interface LeafTable {
  readonly span: Uint32Array;
  readonly first: Float64Array;
  readonly last: Float64Array;
  readonly holdsRevisions: Uint8Array;
}

export class PageIndex {
  readonly meta: Meta;
  /** Nearly all pages are leaves without buckets. They are stored compactly here. */
  readonly #leaves: LeafTable;
  /** The entry summaries of those leaves, by page id. Most leaves have none. */
  readonly #summaries = new Map<number, readonly EntrySummary[]>();
  readonly #others = new Map<number, Page>();
  /** Multi-page spans that are not yet fully read. They can overlap: a freed page keeps its header while its overflow pages are reused. */
  #open: OpenPage[] = [];

  readonly #summarize: SummarizeEntry;

  constructor(meta: Meta, summarize: SummarizeEntry) {
    this.#summarize = summarize;
    this.meta = meta;
    this.#leaves = {
      span: new Uint32Array(meta.pageCount),
      first: new Float64Array(meta.pageCount),
      last: new Float64Array(meta.pageCount),
      holdsRevisions: new Uint8Array(meta.pageCount),
    };
  }

  /** Call this for each page in order, and do not modify `bytes` afterwards. */
  add(id: number, bytes: Buffer): void {
    const header = parseHeader(bytes, id);
    const fits = header !== undefined && header.span * bytes.length <= MAX_PAGE_BYTES;
    if (fits && this.#open.length < MAX_OPEN_PAGES) this.#open.push({ header, id, chunks: [] });

    for (const open of this.#open) {
      open.chunks.push(bytes);
      const { span } = open.header;
      if (open.chunks.length === span) this.#keep(open, span === 1 ? bytes : Buffer.concat(open.chunks));
    }

    this.#open = this.#open.filter((open) => open.chunks.length < open.header.span);
  }

  /** Undefined when no well-formed page begins there. */
  get(id: number): Page | undefined {
    const leaves = this.#leaves;
    const span = leaves.span[id] ?? 0;
    const first = leaves.first[id] ?? 0;
    const last = leaves.last[id] ?? 0;
    if (span === 0) return this.#others.get(id);

    return {
      kind: 'leaf',
      span,
      first,
      last,
      holdsRevisions: leaves.holdsRevisions[id] === 1,
      buckets: [],
      summaries: this.#summaries.get(id) ?? [],
    };
  }

  #keep(open: OpenPage, bytes: Buffer): void {
    const page = decode(open.header, bytes, this.#summarize);
    if (page?.kind === 'leaf' && page.buckets.length === 0) {
      this.#leaves.span[open.id] = page.span;
      this.#leaves.first[open.id] = page.first;
      this.#leaves.last[open.id] = page.last;
      this.#leaves.holdsRevisions[open.id] = Number(page.holdsRevisions);
      // The copy drops the array's spare capacity, which is larger than a summary.
      if (page.summaries.length > 0) this.#summaries.set(open.id, page.summaries.slice());
    } else if (page !== undefined) this.#others.set(open.id, page);
  }
}

function decode({ kind, span }: PageHeader, bytes: Buffer, summarize: SummarizeEntry): Page | undefined {
  if (kind === 'meta') return { kind, span };
  if (kind === 'free-list') {
    const ids = parseFreeList(bytes);
    return ids && { kind, span, ids };
  }

  if (kind === 'leaf') {
    const leaf = summarizeLeaf(parseLeaf(bytes), summarize);
    return leaf && Object.assign(leaf, { span });
  }

  const branches = parseBranch(bytes);
  if (branches === undefined || branches.length === 0 || !isSorted(branches)) return undefined;

  return {
    kind,
    span,
    children: Float64Array.from(branches, ({ child }) => child),
    keys: Float64Array.from(branches, ({ key }) => keyPrefixAsNumber(key)),
  };
}

function summarizeLeaf(entries: readonly LeafEntry[] | undefined, summarize: SummarizeEntry): Leaf | undefined {
  if (entries === undefined || !isSorted(entries)) return undefined;

  const buckets: Bucket[] = [];
  for (const { key, value } of entries.filter(({ isBucket }) => isBucket)) {
    const root = bucketRoot(value, summarize);
    if (root === undefined) return undefined;
    buckets.push({ name: key.toString(), root });
  }

  const first = entries[0];
  const last = entries.at(-1);

  return {
    kind: 'leaf',
    first: first === undefined ? Infinity : keyPrefixAsNumber(first.key),
    last: last === undefined ? -Infinity : keyPrefixAsNumber(last.key),
    holdsRevisions: entries.every(isRevisionEntry),
    buckets,
    summaries: entries.flatMap((entry) => summarize(entry) ?? []),
  };
}

function bucketRoot(value: Buffer, summarize: SummarizeEntry): Bucket['root'] | undefined {
  const bucket = parseBucket(value);
  if (typeof bucket === 'number') return bucket;
  // bbolt never inlines a bucket that has sub-buckets.
  return bucket?.some(({ isBucket }) => isBucket) === true ? undefined : summarizeLeaf(bucket, summarize);
}

function isSorted(entries: readonly { readonly key: Buffer }[]): boolean {
  return entries.every(({ key }, index) => (entries[index - 1]?.key.compare(key) ?? -1) < 0);
}

function keyPrefixAsNumber(key: Buffer): number {
  const head = key.length >= 8 ? key : Buffer.concat([key], 8);
  return head.readUInt32BE(0) * 2 ** 32 + head.readUInt32BE(4);
}
