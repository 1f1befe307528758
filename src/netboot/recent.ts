/** A map with expiry and a size limit, for data about machines. Anybody on the network can fake any number of machines. */
export class ExpiringMap<Value> {
  readonly #keepMs: number;
  readonly #maxEntries: number;
  /** Entries in the order they were last set, oldest first. */
  readonly #entries = new Map<string, { readonly value: Value; readonly time: number }>();

  constructor(keepMs: number, maxEntries = 16_384) {
    this.#keepMs = keepMs;
    this.#maxEntries = maxEntries;
  }

  get(key: string, now: number): Value | undefined {
    const entry = this.#entries.get(key);
    return entry === undefined || now - entry.time >= this.#keepMs ? undefined : entry.value;
  }

  set(key: string, value: Value, now: number): void {
    this.#entries.delete(key);
    this.#entries.set(key, { value, time: now });
    for (const [oldest, { time }] of this.#entries) {
      if (this.#entries.size <= this.#maxEntries && now - time < this.#keepMs) return;
      this.#entries.delete(oldest);
    }
  }
}
