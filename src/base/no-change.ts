/**
 * The sentences by which an error says that a command has spared something. A guard knows only its own step, so a run that has changed
 * something before replaces them (`lifecycle/core/runner/changes-made.ts`). Use these constants, and never spell the sentences out.
 */
import { IchorError, type IchorErrorCode } from './errors.ts';

export const NOTHING_CHANGED = 'Nothing was changed.';
export const RUN_CHANGED_NOTHING = 'This run changed nothing.';
export const LATER_NODES_UNCHANGED = 'Later nodes were not changed.';

/** A command has failed before it wrote a file. A prompt that asks again shows only the `advice`. */
export class NothingWritten extends IchorError {
  readonly advice: string;

  constructor(code: IchorErrorCode, message: string, advice: string) {
    super(code, message, { hint: `Nothing was written. ${advice}`.trim() });
    this.advice = advice;
  }
}
