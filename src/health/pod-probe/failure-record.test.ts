import { expect, test } from 'vitest';
import type { ProbeResult } from '../object-evidence.ts';
import { stillFailing } from './failure-record.ts';

const RECORDED = [{ node: 'w-1', what: 'resolve the names of Services' }];

const tested = (node: string, ...failed: string[]): ProbeResult => ({ kind: 'tested', node, peers: [], failed });

test.each<[string, ProbeResult, boolean]>([
  ['passes', tested('w-1'), false],
  ['fails only in another way', tested('w-1', 'upstream'), false],
  ['fails alike', tested('w-1', 'dns'), true],
  ['runs on another node', tested('w-2'), true],
  ['cannot run', { kind: 'untested', node: 'w-1', why: 'no image' }, true],
])('after a test that %s, the failure stays: %s', (_, result, stays) => {
  expect(stillFailing(RECORDED, [result])).toEqual(stays ? RECORDED : []);
});

test('a failure is recognised by its test, whatever its wording', () => {
  const recorded = [{ node: 'w-1', test: 'dns', what: 'resolve a name' }];

  expect(stillFailing(recorded, [tested('w-1', 'dns')])).toEqual(recorded);
  expect(stillFailing(recorded, [tested('w-1', 'upstream')])).toEqual([]);
});
