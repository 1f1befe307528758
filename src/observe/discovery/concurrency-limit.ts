/** The engine's slots, given out in FIFO order. Unlike with `p-limit`, a slot can be taken without waiting, and a wait can be aborted. */

/** Releases the slot. Call it once. */
export type ReleaseSlot = () => void;

export interface Limiter {
  /** Undefined if all slots are taken. */
  tryEnter(): ReleaseSlot | undefined;
  /** Waits for a slot. Rejects with the signal's reason if aborted first. */
  enter(signal?: AbortSignal): Promise<ReleaseSlot>;
  run<T>(task: () => Promise<T>): Promise<T>;
}

export function createLimiter(limit: number): Limiter {
  let free = Math.max(1, limit);
  const waiting = new Set<() => void>();

  function leave(): void {
    const [next] = waiting;
    if (next === undefined) {
      free += 1;
      return;
    }

    waiting.delete(next);
    next();
  }

  function tryEnter(): ReleaseSlot | undefined {
    if (free === 0) return undefined;
    free -= 1;
    return leave;
  }

  function enter(signal?: AbortSignal): Promise<ReleaseSlot> {
    const place = tryEnter();
    if (place !== undefined) return Promise.resolve(place);

    return new Promise((resolve, reject) => {
      const come = (): void => {
        signal?.removeEventListener('abort', giveUp);
        resolve(leave);
      };
      const giveUp = (): void => {
        waiting.delete(come);
        reject(signal?.reason);
      };
      waiting.add(come);
      signal?.addEventListener('abort', giveUp, { once: true });
    });
  }

  return {
    tryEnter,
    enter,
    async run(task) {
      const place = await enter();
      try {
        return await task();
      } finally {
        place();
      }
    },
  };
}
