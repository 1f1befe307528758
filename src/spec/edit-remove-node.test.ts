import { describe, expect, it } from 'vitest';
import { removeNode } from './edit-remove-node.ts';

const FILE = `# home
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101 } # the cellar
  # under the stairs
  w-1:
    role: worker
    address: 10.0.4.111 # a lease once

  # the attic
  w-2: { role: worker }
patches: []
`;

describe('removing a node from the file', () => {
  it.each([
    ['cp-1', '  cp-1: { role: controlplane, address: 10.0.4.101 } # the cellar\n'],
    ['w-1', '  w-1:\n    role: worker\n    address: 10.0.4.111 # a lease once\n'],
    ['w-2', '  w-2: { role: worker }\n'],
  ])('removes only %s, and keeps the comments of the other nodes', (name, lines) => {
    expect(removeNode(FILE, name)).toBe(FILE.replace(lines, ''));
  });

  it.each([
    ['on a line with others', 'nodes: { a: { role: worker }, b: {} }\n', 'a'],
    ['an anchor that others use', 'nodes:\n  a: &x { role: worker }\n  b: *x\n', 'a'],
    ['absent', FILE, 'w-9'],
  ])('asks for a manual edit if the node is %s', (_how, text, name) => {
    expect(() => removeNode(text, name)).toThrowError(
      expect.objectContaining({ hint: `Delete it by hand: nodes.${name}.` }),
    );
  });
});
