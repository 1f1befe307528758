import { expect, it } from 'vitest';
import { parseConfigCommand } from './config-commands.ts';

it.for([
  ['BCDF-GHJK', { kind: 'approve', code: 'BCDF-GHJK', verdict: 'config' }],
  [' bcdf ghjk ', { kind: 'approve', code: 'bcdfghjk', verdict: 'config' }],
  ['maintenance BCDF-GHJK', { kind: 'approve', code: 'BCDF-GHJK', verdict: 'maintenance' }],
  ['arm w-1 w-2,w-3', { kind: 'arm', nodes: ['w-1', 'w-2', 'w-3'] }],
  ['arm', { kind: 'unclear' }],
  ['yes', { kind: 'unclear' }],
  ['ABCD-EFGH', { kind: 'unclear' }],
] as const)('reads "%s" as typed into the terminal', ([line, order]) => {
  expect(parseConfigCommand(line)).toEqual(order);
});
