import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { addNode } from './edit-nodes.ts';

const NODE = { name: 'w-2', fields: { role: 'worker', mac: '00:23:24:00:00:99', install: { disk: 'nvme' } } };
const LINE = 'w-2: { role: worker, mac: "00:23:24:00:00:99", install: { disk: nvme } }';
const BLOCK = ['w-2:', 'role: worker', 'mac: "00:23:24:00:00:99"', 'install: { disk: nvme }'];

it.each<[string, string, number, string[]?]>([
  ['after the comments of a block', 'nodes:\n  a:\n    role: worker\n    # its own\n# more\n', 3, BLOCK],
  ['after the last node and its comment', 'nodes:\n  a: { role: worker } # one\n\n# more\npatches: []\n', 1],
  [
    'after a multi-line node',
    'nodes:\n    a:\n      role: worker\n      labels:\n        x: y\npatches: []\n',
    4,
    BLOCK,
  ],
  ['at the end of a file without a last line break', 'nodes:\n  a: { role: worker }', 1],
  ['after a multi-line string', 'nodes:\n  a:\n    note: |\n      x\n      y\nother: 1\n', 4, BLOCK],
  ['into a file with Windows line endings', 'nodes:\r\n  a: { role: worker }\r\npatches: []\r\n', 1],
])('writes a node %s, and changes nothing else', (_name, text, at, entry = [LINE]) => {
  const after = addNode(text, NODE);

  expect(parse(after).nodes['w-2']).toEqual(NODE.fields);
  const lines = after.split(/\r?\n/);
  expect(lines.slice(at + 1, at + 1 + entry.length).map((line) => line.trim())).toEqual(entry);
  expect(
    lines
      .toSpliced(at + 1, entry.length)
      .join('\n')
      .trimEnd(),
  ).toBe(text.replaceAll('\r\n', '\n').trimEnd());
});

it('creates `nodes` if it is missing, and throws if it is a flow map', () => {
  expect(addNode('ichor: 1\n', NODE)).toBe(`ichor: 1\nnodes:\n  ${LINE}\n`);
  expect(() => addNode('nodes: { a: { role: worker } }\n', NODE)).toThrow('cannot add a node');
});
