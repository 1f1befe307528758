import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { addPatch } from './edit-patches.ts';

const PATCH = { machine: { sysctls: { 'kernel.panic': '7' } } };
const ITEM = '{ machine: { sysctls: { kernel.panic: "7" } } }';

test.each([
  [
    'a node on one line',
    'nodes:\n  a: { role: worker } # mine\n',
    `nodes:\n  a: { role: worker, patches: [${ITEM}] } # mine\n`,
  ],
  ['a multi-line node', 'nodes:\n  a:\n    role: worker\n', `nodes:\n  a:\n    patches: [${ITEM}]\n    role: worker\n`],
  ['patches on one line', 'nodes:\n  a: { patches: [{ x: 1 }] }\n', `nodes:\n  a: { patches: [{ x: 1 }, ${ITEM}] }\n`],
  [
    'a block list of patches, followed by a comment',
    'nodes:\n  a:\n    patches:\n      - x: 1 # why\n    # role\n    role: worker\n',
    undefined,
  ],
  ['patches at the end of a text without a line end', 'nodes:\n  a:\n    patches:\n      - x: 1', undefined],
  ['a block of text', 'nodes:\n  a:\n    patches:\n      - |\n        x: 1\n    role: worker\n', undefined],
])('%s', (_, before, expected) => {
  const after = addPatch(before, 'a', PATCH);

  if (expected !== undefined) expect(after).toBe(expected);
  const patches = parse(before).nodes.a.patches ?? [];
  expect(parse(after)).toEqual({ nodes: { a: { ...parse(before).nodes.a, patches: [...patches, PATCH] } } });
  for (const comment of before.match(/#.*/g) ?? []) expect(after).toContain(comment);
});

test.each(['nodes:\n  b: {}\n', 'nodes:\n  a: { patches: [] }\n', 'nodes:\n  a: { patches: x }\n'])(
  'adding a patch to %j needs a manual edit',
  (text) => {
    expect(() => addPatch(text, 'a', PATCH)).toThrow('cannot add one');
  },
);
