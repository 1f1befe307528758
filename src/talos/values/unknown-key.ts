/** The error for a key that a type of Talos does not have. */
import { LineError } from '../yaml/line-error.ts';
import type { YamlNode } from '../yaml/node.ts';

export class UnknownKeyError extends LineError {
  constructor(key: YamlNode, word: string) {
    super(key.at.line, `the key ${JSON.stringify(word)} is unknown here`);
  }
}
