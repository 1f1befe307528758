import { expect, test } from 'vitest';
import { importNodes } from './nodes.ts';

test('a parse error does not quote the machine list', () => {
  const broken = '{"nodes": [{"name": "cp-1", "token": hunter2}]}';

  expect(() => importNodes(broken, 'nodes.json')).toThrow('nodes.json is not JSON');
  expect(() => importNodes(broken, 'nodes.json')).not.toThrow(/hunter2|token/);
});

test('machines with colliding names are renamed, not dropped', () => {
  const machines = [
    { name: 'CP_1', ip: '10.0.4.101/24' },
    { name: 'cp-1', ip: '10.0.4.102/24' },
    { name: '…', ip: '10.0.4.103/24' },
  ];
  const { text, notes } = importNodes(JSON.stringify({ controlplanes: machines }), 'nodes.json');

  expect(text).toMatch(/ cp-1: .*10\.0\.4\.101.*\n.* cp-1-2: .*10\.0\.4\.102.*\n.* node-3: .*10\.0\.4\.103/);
  expect(notes.filter(({ kind }) => kind === 'changed').map(({ what }) => what)).toEqual(['CP_1', 'cp-1', '…']);
});
