import { expect, test } from 'vitest';
import type { ProbeResult } from '../object-evidence.ts';
import { faultsText, probeFaults } from './comparison.ts';

const on = (node: string, ...failed: string[]): ProbeResult => ({ kind: 'tested', node, peers: ['a', 'b'], failed });
const asking = (server: string, ...failed: string[]) => ({ ...on('a', ...failed), nameServers: [server] });
const notRun = (kind: 'stuck' | 'untested'): ProbeResult => ({ kind, node: 'a', why: 'some reason' });

test.each<[string, ProbeResult[], ProbeResult, string[]]>([
  ['a repaired fault', [on('a', 'dns')], on('a'), []],
  ['a new fault', [on('a')], on('a', 'dns'), ['broke']],
  ['a new fault beside an old one', [on('a', 'dns')], on('a', 'dns', 'service'), ['old', 'broke']],
  ['a fault that has spread', [on('a'), on('b', 'api')], on('a', 'api'), ['broke']],
  ['another broken path', [on('a', 'pod:b')], on('a', 'pod:a', 'pod:b'), ['broke', 'old']],
  ['a test that an old fault had kept from running', [on('a', 'dns')], on('a', 'upstream'), ['old']],
  ['a Service behind a broken path', [on('a', 'pod:b')], on('a', 'service'), ['old']],
  ['a fault of a new node', [on('a')], on('c', 'service'), ['broke']],
  ['a path to a new node', [on('a')], on('a', 'pod:c'), ['broke']],
  ['an old fault on a new node', [on('a', 'upstream')], on('c', 'upstream'), ['old']],
  ['a fault without a baseline', [notRun('untested')], on('a', 'dns'), ['unknown']],
  ['a fault of the one node that had no image', [notRun('untested'), on('b')], on('a', 'dns'), ['unknown']],
  ['a path to that node', [notRun('untested'), on('b')], on('b', 'pod:a'), ['unknown']],
  ['a stuck pod on that node', [notRun('untested'), on('b')], notRun('stuck'), []],
  ['a node that no longer starts pods', [on('a')], notRun('stuck'), ['broke']],
  ['a node that never started pods', [notRun('stuck')], notRun('stuck'), []],
  ['a node that no longer gets the image', [on('a')], notRun('untested'), ['broke']],
  ['a lost way out of the cluster', [asking('10.0.0.1')], asking('10.0.0.1', 'outside'), ['broke']],
  ['a way out that was closed before', [asking('10.0.0.1', 'outside')], asking('10.0.0.1', 'outside'), []],
  ['a new name server that pods may not ask', [asking('10.0.0.1')], asking('10.0.0.2', 'outside'), []],
  ['a way out that was not tested before', [on('a')], asking('10.0.0.1', 'outside'), []],
])('%s', (_, before, after, histories) => {
  expect(probeFaults(before, [after]).map(({ history }) => history)).toEqual(histories);
});

const DIGEST = `sha256:${'a'.repeat(64)}`;
const IMAGE = `"a.test/b@${DIGEST}"`;

test.each([
  [
    `unexpected status from HEAD request to https://mirror.test:5000/v2/b/manifests/${DIGEST}?ns=a.test: 401 Unauthorized`,
    '401 Unauthorized from https://mirror.test:5000',
  ],
  ['pull access denied: no basic auth credentials', 'pull access denied: no basic auth credentials'],
])('a failed pull is reported by its cause, without the digests: %#', (cause, expected) => {
  const why = `Back-off pulling image ${IMAGE}: ErrImagePull: failed to pull and unpack image ${IMAGE}: failed to resolve reference ${IMAGE}: ${cause}`;

  expect(faultsText([{ node: 'w-1', what: 'get images from a.test', why }])).toBe(
    `pods on w-1 cannot get images from a.test (${expected})`,
  );
});
