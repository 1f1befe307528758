/** The error for a line of a config that is valid YAML, but that Talos does not load. */
import { IchorError, type IchorErrorOptions } from '../../base/errors.ts';

export class LineError extends IchorError {
  /** Counts from 1. It is 0 for a tree that was not read from a text. */
  readonly line: number;
  /** The message without the line. */
  readonly why: string;

  constructor(line: number, why: string, options?: IchorErrorOptions) {
    super('invalid-input', `line ${line}: ${why}`, options);
    this.line = line;
    this.why = why;
  }
}
