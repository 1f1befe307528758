/** The error for text that Talos' YAML library cannot parse. */
import { IchorError } from '../../base/errors.ts';

export class Malformed extends IchorError {
  /** The 1-based line in the input. */
  readonly line: number;

  constructor(why: string, line: number, hint?: string) {
    super('invalid-input', `the text is not valid YAML (line ${line}): ${why}`, hint === undefined ? {} : { hint });
    this.line = line;
  }
}

export function malformed(why: string, line: number): Malformed {
  return new Malformed(why, line);
}
