/** Waiting for something outside the test's control, such as a real program. */
import { setTimeout as wait } from 'node:timers/promises';

/**
 * Repeats `attempt` until it returns neither `undefined` nor `false`, and resolves with that result. An error of `attempt` ends the wait at
 * once. The deadline is generous: it only ends a wait that hangs, on however busy a machine.
 */
export async function poll<Result>(
  what: string,
  attempt: () => Result | undefined | false | Promise<Result | undefined | false>,
  { intervalMs = 50, timeoutMs = 300_000 } = {},
): Promise<Result> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const result = await attempt();
    if (result !== undefined && result !== false) return result;
    if (performance.now() >= deadline)
      throw new Error(`timed out after ${timeoutMs / 1_000} s while waiting for ${what}`);
    await wait(intervalMs);
  }
}
