/** Bounds the work of one run of a template: a few lines of nested loops could otherwise take hours, or all memory. */
import { IchorError } from '../../../base/errors.ts';
import { monotonic, wallClock } from '../../../base/system.ts';

/** These limits are stated in docs/reference/behaviour/files-and-plans.md. */
const MAX_STEPS = 200_000;
const MAX_CHARACTERS = 16 * 2 ** 20;
const MAX_CALL_MS = 10_000;

export class Budget {
  #steps = 0;
  #characters = 0;
  #callMs = 0;

  /** Adds up the time of function calls: a regular expression can be slow on a short text, which no count shows. */
  timed(call: () => unknown): unknown {
    const start = monotonic(wallClock);
    const result = call();
    this.#callMs += monotonic(wallClock) - start;
    if (this.#callMs > MAX_CALL_MS)
      throw new IchorError(
        'invalid-input',
        `the template takes more than ${MAX_CALL_MS / 1000} seconds, the limit for one file`,
      );

    return result;
  }

  /** Counts a value and all values inside it. Throws as soon as a limit is passed. */
  spend(value: unknown): void {
    const pending = [value];
    while (pending.length > 0) {
      const next = pending.pop();
      requireSteps((this.#steps += 1));
      if (typeof next === 'string') requireLength((this.#characters += next.length));
      else if (typeof next === 'object' && next !== null) for (const inner of Object.values(next)) pending.push(inner);
    }
  }
}

/** Template functions call this before they build a list. */
export function requireSteps(count: number): void {
  if (count > MAX_STEPS)
    throw new IchorError(
      'invalid-input',
      `the template takes more than ${MAX_STEPS.toLocaleString('en')} steps, the limit for one file`,
    );
}

/** Template functions call this before they build a string that can be much longer than their arguments. */
export function requireLength(characters: number): void {
  if (characters > MAX_CHARACTERS)
    throw new IchorError(
      'invalid-input',
      `the template handles more than ${MAX_CHARACTERS / 2 ** 20} MiB of text, the limit for one file`,
    );
}
