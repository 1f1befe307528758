/** Finds many byte strings in one pass, at a cost that hardly depends on their number. */

/** The length of the window that is hashed, and so of the shortest needle. */
export const MIN_NEEDLE_BYTES = 4;
const FILTER_BITS = 18;

interface Needle<Tag> {
  readonly bytes: Buffer;
  /** The offset of the window by which it is indexed. */
  readonly anchor: number;
  readonly tag: Tag;
}

export class ByteSearch<Tag> {
  readonly #filter = new Uint8Array(2 ** FILTER_BITS);
  readonly #needles = new Map<number, Needle<Tag>[]>();
  /** Parts of a stream must overlap by this much. */
  longest = 0;

  add(bytes: Buffer, tag: Tag): void {
    if (bytes.length < MIN_NEEDLE_BYTES) return;

    // Keys and tokens of one kind begin alike.
    const anchor = (bytes.length - MIN_NEEDLE_BYTES) >> 1;
    const slot = slotOf(bytes.readInt32BE(anchor));
    this.#filter[slot] = 1;
    this.#needles.set(slot, [...(this.#needles.get(slot) ?? []), { bytes, anchor, tag }]);
    this.longest = Math.max(this.longest, bytes.length);
  }

  /** Adds the tag of each needle in `bytes` to `found`. */
  find(bytes: Uint8Array, found: Set<Tag>): void {
    const filter = this.#filter;
    const { length } = bytes;
    let window = 0;

    for (let at = 0; at < length; at += 1) {
      window = (window << 8) | (bytes[at] ?? 0);
      const slot = slotOf(window);
      if (filter[slot] === 0) continue;
      for (const needle of this.#needles.get(slot) ?? [])
        if (startsAt(bytes, at + 1 - MIN_NEEDLE_BYTES - needle.anchor, needle.bytes)) found.add(needle.tag);
    }
  }
}

function slotOf(window: number): number {
  return Math.imul(window, 0x9e3779b1) >>> (32 - FILTER_BITS);
}

function startsAt(bytes: Uint8Array, start: number, needle: Uint8Array): boolean {
  if (start < 0 || start + needle.length > bytes.length) return false;
  for (let at = 0; at < needle.length; at += 1) if (bytes[start + at] !== needle[at]) return false;
  return true;
}
