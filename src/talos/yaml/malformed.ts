/** The error for text that Talos' YAML library cannot parse. */
import { IchorError } from '../../base/errors.ts';

export class Malformed extends IchorError {
  /** The 1-based line in the input. */
  readonly line: number;

  constructor(why: string, line: number, hint?: string, verdict = 'is not valid YAML') {
    super('invalid-input', `the text ${verdict} (line ${line}): ${why}`, hint === undefined ? {} : { hint });
    this.line = line;
  }
}

/** For text that may be valid, but exceeds a limit of Ichor. */
export function beyondLimit(why: string, line: number): Malformed {
  return new Malformed(why, line, undefined, 'is too large to read');
}

export function malformed(why: string, line: number): Malformed {
  return new Malformed(why, line);
}
