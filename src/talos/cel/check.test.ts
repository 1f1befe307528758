import { expect, test } from 'vitest';
import { celProblem } from './check.ts';

const problem = (expression: string): string | undefined => celProblem(expression, 'disk', '1.14');

test('a cached result is reused only for expressions that are equal apart from their string literals', () => {
  expect(problem('disk.serial == "S1" && disk.transport != ""')).toBeUndefined();
  expect(problem('disk.serial == "S2" && disk.transport != "usb"')).toBeUndefined();
  expect(problem('disk.size == "S2" && disk.transport != "usb"')).toMatch(/size|overload|==/);
});

test('code between two string literals is never mistaken for a literal', () => {
  expect(problem('"a!" in ["a!"]')).toBeUndefined();
  expect(problem('"a!" of ["a!"]')).toMatch(/not CEL/);
  expect(problem('disk.serial == "S1')).toMatch(/not CEL/);
  expect(problem('disk.serial == "S1" "S2"')).toMatch(/not CEL/);
});

test('a comment may end the expression', () => {
  expect(problem('disk.rotational // the old ones')).toBeUndefined();
  expect(problem('!system_disk && // not the one that Talos is on\n  disk.size > 1u * TB')).toBeUndefined();
  expect(problem('// nothing')).toBeDefined();
});

test.each(['1.12', '1.13', '1.14'] as const)(
  'the link selector that Ichor generates is valid CEL for Talos %s',
  (minor) => {
    const written = 'mac(link.permanent_addr) == "00:23:24:00:00:01"';

    expect(celProblem(written, 'link', minor)).toBeUndefined();
    // A comment bypasses the fast path, so the selector is really parsed and checked.
    expect(celProblem(`${written} // the same`, 'link', minor)).toBeUndefined();
    expect(celProblem(written.replace('permanent', 'other'), 'link', minor)).toBeDefined();
  },
);
