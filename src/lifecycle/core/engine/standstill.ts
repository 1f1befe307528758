/** Ends a wait for the cluster that has a known cause, and in which nothing moves. A wait without a cause may only be slow, and has its deadline. */

/** Twice the kubelet's longest pause before it tries a container or a pull again. */
const STANDSTILL_MS = 10 * 60_000;

export class Standstill {
  #since: { readonly mark: string; readonly at: number } | undefined;

  /** True once `mark` has stayed the same for the whole time. Undefined means that the wait is not of that kind. */
  hasLasted(mark: string | undefined, now: number): boolean {
    if (mark === undefined) this.#since = undefined;
    else if (mark !== this.#since?.mark) this.#since = { mark, at: now };

    return now - (this.#since?.at ?? now) >= STANDSTILL_MS;
  }
}
