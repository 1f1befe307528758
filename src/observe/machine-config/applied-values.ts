/**
 * The values that the cluster file had for a node when they were last seen applied, as keyed digests. Only a file that differs from them was
 * edited; otherwise the node has changed.
 */
import { MARK_DIGITS, markOf } from './applied-settings.ts';
import { canonicalJson, type Digest } from './digest.ts';

/** The ids of the image and its parts. No setting has such an id. */
export const IMAGE_ID = '#image';
/** The schematic that the node reported with that image. Equal content can have several ids. */
export const SCHEMATIC_ID = '#schematic';

export function extensionId(name: string): string {
  return `#extension ${name}`;
}

export function argumentId(argument: string): string {
  return `#argument ${argument}`;
}

export class AppliedValues {
  readonly #digest: Digest;
  readonly #bySetting: ReadonlyMap<string, string>;

  /** Undefined if the node has no entries, as after an apply by Ichor up to 0.6.0, or if another key made them. */
  static of(entries: ReadonlySet<string> | undefined, digest: Digest): AppliedValues | undefined {
    const values = entries && new AppliedValues(entries, digest);
    return values?.has(IMAGE_ID) === true ? values : undefined;
  }

  private constructor(entries: Iterable<string>, digest: Digest) {
    this.#digest = digest;
    this.#bySetting = new Map([...entries].map((entry) => [entry.slice(0, MARK_DIGITS), entry]));
  }

  has(id: string): boolean {
    return this.entryOf(id) !== undefined;
  }

  /** False for a setting that was never applied. */
  hasOtherThan(id: string, value: unknown): boolean {
    return this.has(id) && this.entryOf(id) !== valueEntry(this.#digest, id, value);
  }

  entryOf(id: string): string | undefined {
    return this.entryOfMark(markOf(this.#digest, id));
  }

  entryOfMark(mark: string): string | undefined {
    return this.#bySetting.get(mark);
  }
}

/** The setting's mark, followed by that of its value. The id is a part of both, so equal values of two settings do not look alike. */
export function valueEntry(digest: Digest, id: string, value: unknown = true): string {
  return markOf(digest, id) + markOf(digest, `${id}\n${canonicalJson(value)}`);
}
