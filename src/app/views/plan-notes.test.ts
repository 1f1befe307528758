import { expect, test } from 'vitest';
import type { Finding } from '../../spec/finding.ts';
import { repeatsStop } from './plan-notes.ts';

const WARNING: Finding = { severity: 'warning', rule: 'cni-link-missing', message: 'no link' };

test.each([
  ['about the same node', { node: 'cp-1' }, { node: 'cp-1' }, true],
  ['about the whole cluster', {}, { node: 'cp-1' }, true],
  ['about another node', { node: 'w-1' }, { node: 'cp-1' }, false],
  ['about another add-on', { addon: 'gitops' }, { addon: 'cni' }, false],
  ['of another rule', { rule: 'endpoint-gap' }, {}, false],
  ['beside an error that stops no step', {}, { stops: undefined }, false],
] as const)('a warning %s repeats the reason for a refusal or not', (_, ofNote, ofError, expected) => {
  expect(repeatsStop({ ...WARNING, ...ofNote }, { ...WARNING, stops: ['install/cp-1'], ...ofError })).toBe(expected);
});
