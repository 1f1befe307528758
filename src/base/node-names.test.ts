import { expect, test } from 'vitest';
import { replaceNodeName } from './node-names.ts';

test.each([
  ['a', 'a is ready', 'NODE is ready'],
  ['w-1', 'w-1, w-10 and gpu-w-1', 'NODE, w-10 and gpu-w-1'],
  ['w-1', 'Pass erase:w-1/sda for w-1.', 'Pass erase:NODE/sda for NODE.'],
  ['w-1', 'w-1.example.org', 'w-1.example.org'],
  ['w-1.lan', 'reboot w-1.lan.', 'reboot NODE.'],
])('the name %s is replaced only as a whole word in "%s"', (name, text, expected) => {
  expect(replaceNodeName(text, name, 'NODE')).toBe(expected);
});
