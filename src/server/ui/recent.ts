/** Answers that cost something to get. However many pages ask, each is fetched once at a time and then kept for a while; so is a failure. */
import { monotonic, type Clock } from '../../base/system.ts';

export class Recent<T> {
  readonly #clock: Clock;
  readonly #kept = new Map<string, { readonly answer: Promise<T>; until: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get(key: readonly unknown[], keepMs: number, fetch: () => Promise<T>): Promise<T> {
    const now = monotonic(this.#clock);
    for (const [other, { until }] of this.#kept) if (until <= now) this.#kept.delete(other);
    const id = JSON.stringify(key);
    const known = this.#kept.get(id);
    if (known !== undefined) return known.answer;
    const entry = { answer: fetch(), until: Infinity };
    const keep = (): void => void (entry.until = monotonic(this.#clock) + keepMs);
    entry.answer.then(keep, keep);
    this.#kept.set(id, entry);
    return entry.answer;
  }
}

/** Computes once for each object, and forgets it with the object. */
export function perObject<Key extends object, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const known = new WeakMap<Key, { readonly value: Value }>();
  return (key) => {
    const found = known.get(key) ?? { value: compute(key) };
    known.set(key, found);
    return found.value;
  };
}
