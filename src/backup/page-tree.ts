/**
 * Walks the tree of an etcd database as Talos does before it restores one (etcd-io/etcd etcdutl/snapshot Status, bbolt Tx.Check). That finds
 * broken structure, such as that of a file that was copied while etcd wrote. It does not find changed bytes inside a value.
 */
import type { BucketEntrySummary } from './contents.ts';
import type { Leaf, Page, PageIndex } from './page-index.ts';

export type TreeVerdict =
  /** `revision` is the newest key's revision, or 0 if there are no keys. */
  | { readonly kind: 'whole'; readonly revision: number; readonly summaries: readonly BucketEntrySummary[] }
  | { readonly kind: 'damaged'; readonly why: string };

interface Visit {
  readonly at: number | Leaf;
  /** The bucket's path; empty for the root bucket. */
  readonly bucket: string;
  /** The key range that the parent branches allow. */
  readonly low: number;
  readonly high: number;
}

const REVISIONS = '/key';
const ANY_KEY = { low: -Infinity, high: Infinity };

export function checkTree(index: PageIndex): TreeVerdict {
  // bbolt tolerates invalid content in one meta page, but needs the headers of both.
  if ([0, 1].some((id) => index.get(id)?.kind !== 'meta')) return damaged('a meta page is missing');

  const buckets = new Set<string>();
  const used = new Uint8Array(index.meta.pageCount).fill(1, 0, 2);
  const visits: Visit[] = [{ at: index.meta.root, bucket: '', ...ANY_KEY }];
  const summaries: BucketEntrySummary[] = [];
  let revision = 0;

  for (let visit = visits.pop(); visit !== undefined; visit = visits.pop()) {
    const { at, bucket, low, high } = visit;
    const page = typeof at === 'number' ? claimPage(index, used, at) : at;
    if (typeof page === 'string') return damaged(page);
    if (page.kind !== 'leaf' && page.kind !== 'branch') return damaged(`${locationOf(visit)} is not part of a bucket`);

    const [first = 0, last = 0] = page.kind === 'leaf' ? [page.first, page.last] : [page.keys[0], page.keys.at(-1)];
    if (first < low || last > high) return damaged(`the keys of ${locationOf(visit)} are out of order`);
    if (page.kind === 'branch') {
      for (const [nth, child] of page.children.entries())
        visits.push({ at: child, bucket, low: page.keys[nth] ?? low, high: page.keys[nth + 1] ?? high });
      continue;
    }

    if (bucket === REVISIONS && !page.holdsRevisions)
      return damaged(`${locationOf(visit)} has an entry that etcd cannot decode`);

    if (bucket === REVISIONS) revision = Math.max(revision, last);
    buckets.add(bucket);
    for (const summary of page.summaries) summaries.push({ bucket, summary });
    for (const { name, root } of page.buckets) visits.push({ at: root, bucket: `${bucket}/${name}`, ...ANY_KEY });
  }

  const missing = ['key', 'meta'].find((name) => !buckets.has(`/${name}`));
  if (missing !== undefined) return damaged(`it has no bucket \`${missing}\``);

  const why = checkFreeList(index, used);
  return why === undefined ? { kind: 'whole', revision, summaries } : damaged(why);
}

function locationOf({ at }: Visit): string {
  return typeof at === 'number' ? `page ${at}` : 'a bucket';
}

/** Marks the page as used and returns it, or returns an error message. */
function claimPage(index: PageIndex, used: Uint8Array, id: number): Page | string {
  const page = index.get(id);
  if (page === undefined) return `page ${id} is missing or malformed`;
  if (used.subarray(id, id + page.span).includes(1)) return `page ${id} is used twice`;
  used.fill(1, id, id + page.span);
  return page;
}

/** If the free list is stored, each page must be either in use or listed as free. */
function checkFreeList(index: PageIndex, used: Uint8Array): string | undefined {
  const { freeList } = index.meta;
  if (freeList === undefined) return undefined;

  const page = claimPage(index, used, freeList);
  if (typeof page === 'string') return page;
  if (page.kind !== 'free-list') return `page ${freeList} is not the list of free pages`;

  for (const id of page.ids) {
    if (used[id] !== 0) return `page ${id} is listed as free, but is not free`;
    used[id] = 1;
  }

  const lost = used.indexOf(0);
  return lost < 0 ? undefined : `page ${lost} is neither in use nor free`;
}

function damaged(why: string): TreeVerdict {
  return { kind: 'damaged', why };
}
