/** Adds clauses to the last line of a run. */
import { optional } from '../../../base/record.ts';
import type { Ending } from './operation.ts';

export function withRemarks(ending: Ending, remarks: readonly string[]): Ending {
  const { message, up } = ending;

  return {
    ...ending,
    message: [message, ...remarks].join('; '),
    ...optional('up', up && { remarks: [...up.remarks, ...remarks] }),
  };
}
