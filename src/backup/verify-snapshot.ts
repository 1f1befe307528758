/**
 * Verifies a streamed etcd database in one pass: length, checksum and structure. Talos verifies only during a restore, which is after the
 * wipe, and it reports status OK even for a truncated stream.
 */
import { createHash } from 'node:crypto';
import { IchorError } from '../base/errors.ts';
import { hasMagic, META_BYTES, PAGE_SIZES, parseMeta, type Meta } from './bbolt-pages.ts';
import { coalesceChunks } from './chunks.ts';
import { ContentsReader, type ContentsRequest, type SnapshotContents } from './contents.ts';
import { PageIndex } from './page-index.ts';
import { checkTree } from './page-tree.ts';

/** `stream`: from EtcdSnapshot, so it must end with a checksum. `file`: a saved stream, or a copy of etcd's own file (no checksum). */
export type SnapshotOrigin = 'stream' | 'file';

export interface WholeSnapshot {
  readonly kind: 'whole';
  readonly sizeBytes: number;
  readonly hasChecksum: boolean;
  /** The newest key's revision. Within one cluster, a higher revision means a newer database. */
  readonly revision: number;
  readonly contents: SnapshotContents;
}

/** `why` continues a sentence whose subject is the snapshot: "is cut off: …". */
export type SnapshotVerdict = WholeSnapshot | { readonly kind: 'unusable'; readonly why: string };

export const CHECKSUM_BYTES = 32;
/** Enough to find the second meta page, whatever the page size. */
export const HEAD_BYTES: number = Math.max(...PAGE_SIZES) + META_BYTES;

/** Rejects only if reading `chunks` fails. */
export async function verifySnapshot(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  origin: SnapshotOrigin,
  request: ContentsRequest = {},
): Promise<SnapshotVerdict> {
  const verifier = new Verifier(request);
  for await (const chunk of chunks) verifier.add(chunk);
  return verifier.finish(origin);
}

/** Passes the chunks through, and throws after the last one if the snapshot is damaged, so that a bad snapshot is never stored as complete. */
export class VerifiedSnapshot implements AsyncIterable<Uint8Array> {
  /** The Talos version of the node that sends the snapshot. */
  readonly talos: string | undefined;
  readonly #chunks: AsyncIterable<Uint8Array>;
  readonly #origin: SnapshotOrigin;
  #whole: WholeSnapshot | undefined;

  constructor(chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin, talos?: string) {
    [this.#chunks, this.#origin, this.talos] = [chunks, origin, talos];
  }

  /** Known after the last chunk. */
  get whole(): WholeSnapshot {
    if (this.#whole === undefined) throw new IchorError('internal', 'the snapshot has not ended yet');
    return this.#whole;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    const verifier = new Verifier({});
    for await (const chunk of coalesceChunks(this.#chunks)) {
      verifier.add(chunk);
      yield chunk;
    }

    const verdict = verifier.finish(this.#origin);
    if (verdict.kind === 'unusable') throw new IchorError('failed', `the received snapshot ${verdict.why}`);

    this.#whole = verdict;
  }
}

export function verified(chunks: AsyncIterable<Uint8Array>, origin: SnapshotOrigin, talos?: string): VerifiedSnapshot {
  return new VerifiedSnapshot(chunks, origin, talos);
}

class Verifier {
  readonly #hash = createHash('sha256');
  /** The last bytes are the checksum, if there is one, so they are not hashed yet. */
  #tail = Buffer.alloc(0);
  /** Buffered bytes: less than a page, or too few to find the meta pages. */
  #rest = Buffer.alloc(0);
  #sizeBytes = 0;
  #nextPage = 0;
  #head: { readonly index: PageIndex | undefined; readonly hasMagic: boolean } | undefined;
  readonly #contents: ContentsReader;

  constructor(request: ContentsRequest) {
    this.#contents = new ContentsReader(request);
  }

  add(chunk: Uint8Array): void {
    this.#sizeBytes += chunk.length;

    // The source may reuse its buffer, so the chunk is copied. Both leftovers end where it begins, so one copy serves both.
    const leftover = this.#rest.length > this.#tail.length ? this.#rest : this.#tail;
    const bytes = Buffer.concat([leftover, chunk]);
    this.#hash.update(bytes.subarray(leftover.length - this.#tail.length, -CHECKSUM_BYTES));
    this.#tail = bytes.subarray(-CHECKSUM_BYTES);
    this.#rest = bytes.subarray(leftover.length - this.#rest.length);

    if (this.#sizeBytes >= HEAD_BYTES) this.#indexPages();
  }

  finish(origin: SnapshotOrigin): SnapshotVerdict {
    const index = this.#indexPages();
    const sizeBytes = this.#sizeBytes;
    if (sizeBytes === 0) return unusable('is empty');
    if (index === undefined)
      return unusable(
        this.#head?.hasMagic === true ? 'is damaged: it has no valid meta page' : 'is not an etcd database',
      );

    // etcd detects a checksum the same way.
    const hasChecksum = sizeBytes % 512 === CHECKSUM_BYTES;
    const wanted =
      index.meta.pageCount * index.meta.pageSize + (hasChecksum || origin === 'stream' ? CHECKSUM_BYTES : 0);
    if (sizeBytes < wanted) return unusable(`is truncated: it has ${sizeBytes} of ${wanted} bytes`);
    if (hasChecksum ? !this.#hash.digest().equals(this.#tail) : origin === 'stream')
      return unusable('is damaged: its checksum does not match');

    const tree = checkTree(index);
    if (tree.kind === 'damaged') return unusable(`is damaged: ${tree.why}`);

    return {
      kind: 'whole',
      revision: tree.revision,
      sizeBytes,
      hasChecksum,
      contents: this.#contents.finish(tree.summaries),
    };
  }

  #indexPages(): PageIndex | undefined {
    if (this.#head === undefined) {
      const meta = currentMeta(this.#rest);
      this.#head = {
        index: meta && new PageIndex(meta, (entry) => this.#contents.summarize(entry)),
        hasMagic: hasMagic(this.#rest),
      };
    }

    const { index } = this.#head;
    const { pageSize, pageCount } = index?.meta ?? { pageSize: 0, pageCount: 0 };

    for (; this.#nextPage < pageCount && this.#rest.length >= pageSize; this.#nextPage += 1) {
      index?.add(this.#nextPage, this.#rest.subarray(0, pageSize));
      this.#rest = this.#rest.subarray(pageSize);
    }

    if (this.#nextPage === pageCount) this.#rest = Buffer.alloc(0);
    return index;
  }
}

/** bbolt alternates between its two meta pages. The current page is the newest valid one. */
export function currentMeta(head: Buffer): Meta | undefined {
  const first = parseMeta(head);
  const second = (first === undefined ? PAGE_SIZES : [first.pageSize])
    .map((size) => parseMeta(head.subarray(size)))
    .find((meta) => meta !== undefined);
  return second !== undefined && (first === undefined || second.transaction > first.transaction) ? second : first;
}

function unusable(why: string): SnapshotVerdict {
  return { kind: 'unusable', why };
}
