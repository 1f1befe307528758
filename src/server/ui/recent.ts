/** A short-lived cache for expensive requests. Concurrent callers share one fetch, and failures are cached too. */
import { monotonic, type Clock } from '../../base/system.ts';

export class ExpiringCache<T> {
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
