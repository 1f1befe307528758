/** The timers of a manually advanced clock. */
export interface Timer {
  readonly at: number;
  readonly callback: () => void;
}

export class Timers<T extends Timer = Timer> {
  readonly #timers = new Set<T>();

  get size(): number {
    return this.#timers.size;
  }

  /** Returns a function that cancels the timer. */
  add(timer: T): () => void {
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  /** The earliest timer. Ties go to the one that was set first. */
  next(): T | undefined {
    let first: T | undefined;
    for (const timer of this.#timers) if (first === undefined || timer.at < first.at) first = timer;
    return first;
  }

  /** Removes and returns the next timer if it is due. */
  takeDue(now: number): T | undefined {
    const next = this.next();
    if (next === undefined || next.at > now) return undefined;
    this.#timers.delete(next);
    return next;
  }

  /** Fires the due timers in order, without waiting between them. The calls of one observation are all due at once. */
  fireDue(now: number): void {
    // The bound ends a timer that keeps setting itself again.
    for (let left = this.size; left > 0; left -= 1) {
      const due = this.takeDue(now);
      if (due === undefined) return;
      due.callback();
    }
  }

  takeAll(): readonly T[] {
    const all = [...this.#timers];
    this.#timers.clear();
    return all;
  }
}
