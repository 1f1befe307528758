import { expect, test } from 'vitest';
import {
  all,
  apiRestart,
  cluster,
  evidenceWith,
  inside,
  kube,
  node,
  NOW,
  problem,
  type Change,
} from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';
import { causesBesideGap, runCausesOf } from './run-causes.ts';

const rulesOf = (...changes: readonly Change[]) => diagnose(evidenceWith(...changes)).map(({ rule }) => rule);
const crash = {
  kind: 'crash',
  service: 'kube-scheduler',
  message: 'kube-scheduler keeps crashing: Leaderelection lost',
};
const lostLease = node({ problems: [{ ...crash, isHandover: true }] }, 'cp-1');
const idle = kube({
  settledMs: 90_000,
  leases: [{ name: 'kube-system/kube-scheduler', holder: 'cp-1', ageMs: 90_000 }],
});
const noApi = cluster({ kubernetes: undefined, whyNoKubernetes: 'ECONNREFUSED' });

test.each([
  ['controller-idle', idle],
  ['controller-crashes', lostLease],
  ['kubelet-unreachable', kube({ kubeletErrors: [{ node: 'w-1', error: 'EOF' }] })],
  ['api-server-down', noApi],
])('%s means to wait just after a restart, and is a fault once it outlasts that', (rule, change) => {
  expect(diagnose(evidenceWith(apiRestart(23_000), change))).toMatchObject([
    {
      rule: 'api-restarted',
      severity: rule === 'api-server-down' ? 'error' : 'warning',
      remedy: expect.stringMatching(/^Wait/),
      consequences: [{ rule }],
    },
  ]);
  expect(rulesOf(apiRestart(200_000), change)).toEqual([rule]);
});

test('a restart is reported only while something has not recovered', () => {
  expect(rulesOf(apiRestart(23_000))).toEqual([]);
  expect(rulesOf(apiRestart(23_000), kube({ leaderless: ['kube-scheduler'] }))).toEqual(['api-restarted']);
});

test.each([
  ['that keeps crashing', problem('crash', 'kube-apiserver keeps crashing', 'kube-apiserver', 'cp-1')],
  ['long after the last change', inside('config', { changedAt: NOW - 1_800_000 }, 'cp-1')],
])('the start of an API server %s excuses nothing', (_, change) => {
  expect(rulesOf(apiRestart(5_000), idle, change)).not.toContain('api-restarted');
});

test('a run names nothing of the gap that its plan has announced, but any other crash', () => {
  const named = (change: Change) => causesBesideGap(runCausesOf(evidenceWith(change))).map(({ rule }) => rule);

  expect([named(all(noApi, lostLease)), named(lostLease)]).toEqual([[], []]);
  expect(named(node({ problems: [crash] }, 'cp-1'))).toEqual(['controller-crashes']);
});

test.each([
  ['just after the restart', 23_000, {}, false],
  ['that outlasts the restart', 200_000, {}, true],
  ['on a refused setting', 23_000, { refused: { flag: 'x' } }, true],
])('a run warns of a controller crash without a telling log only if it is no handover: %s', (_, ms, more, warns) => {
  const problems = [{ ...crash, message: 'kube-scheduler keeps crashing', ...more }];
  const evidence = evidenceWith(apiRestart(ms), node({ problems }, 'cp-1'));

  expect(causesBesideGap(runCausesOf(evidence))).toHaveLength(Number(warns));
  expect(diagnose(evidence)).toMatchObject([{ severity: 'error' }]);
});
