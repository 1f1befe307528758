/**
 * Tracks the values that several configs of one run share: the generated config, class and cluster patches, and their merges. Only results
 * derived from shared values are worth caching.
 */
import type { GoValue } from './value.ts';
import { EMPTY_STRUCT } from './value.ts';

export class SharedValues {
  readonly #values = new Set<GoValue>([null, EMPTY_STRUCT]);

  has(value: GoValue): boolean {
    return this.#values.has(value);
  }

  /** Ignores scalars, which have no identity and are never cached. */
  add(value: GoValue): void {
    if (typeof value === 'object') this.#values.add(value);
  }

  /** Adds the value and all its descendants. */
  addAll(value: GoValue): void {
    if (typeof value !== 'object' || value === null || this.#values.has(value)) return;
    this.#values.add(value);
    if (value.kind === 'list') for (const item of value.items) this.addAll(item);
    if (value.kind === 'map') for (const item of value.entries.values()) this.addAll(item);
    if (value.kind === 'struct') for (const item of value.fields.values()) this.addAll(item);
  }
}
