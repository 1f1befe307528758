import { expect, test } from 'vitest';
import { parseDocuments } from './parse.ts';

/** The expected results come from talosctl 1.13.9 and 1.14.1. */
const CASES = [
  ['# a\n\t# b\nmachine: {}\n', true],
  ['machine:\n  # a\n\n \t# b\n  sysctls: {}\n', true],
  ['# a\n\t\n# b\nmachine: {}\n', true],
  ['machine:\n  certSANs:\n  - # a\n\t# b\n    x\n', true],
  ['machine:\n  type: worker\n  # a\n\t# b\n', true],
  ['--- # a\n\t# b\nmachine: {}\n', true],
  ['machine: # a\n\t# b\n  sysctls: {}\n', false],
  ['machine:\n  type: worker # a\n\t# b\n', false],
  ['\t# b\nmachine: {}\n', false],
  ['# a\n\t\nmachine: {}\n', false],
] as const;

test.each(CASES)('the tab before the comment in %j is accepted: %s', (text, isTaken) => {
  for (const minor of ['1.13', '1.14'] as const) {
    const read = () => parseDocuments(text, minor);
    if (isTaken) expect(read()).toHaveLength(1);
    else expect(read).toThrow();
  }
});
