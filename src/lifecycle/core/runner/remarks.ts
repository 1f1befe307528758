/** Adds clauses to the last line of a run. */
import type { Ending } from './operation.ts';

export function withRemarks(ending: Ending, remarks: readonly string[]): Ending {
  const { message, up } = ending;

  return {
    ...ending,
    message: [message, ...remarks].join('; '),
    up: up && { remarks: [...up.remarks, ...remarks] },
  };
}
