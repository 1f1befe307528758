import { expect, test } from 'vitest';
import { parseGitOpsObject } from '../kinds/gitops.ts';
import type { LiveObject } from '../port.ts';
import { unreadyLines } from './state.ts';
import { unsyncedObjects } from './sync-state.ts';
import { fetchFailureOf } from './fetch-failure.ts';

const NOW = Date.parse('2026-01-01T12:00:00Z');
const ago = (minutes: number): string => new Date(NOW - minutes * 60_000).toISOString();

/** Created a day ago. */
function live(named: string, status: object, spec: object = {}, more: object = {}): LiveObject {
  const [kind = '', name = ''] = named.split(' ');
  const metadata = {
    name,
    namespace: 'x',
    uid: name,
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: ago(1440),
  };

  return { apiVersion: 'any.toolkit.fluxcd.io/v1', kind, metadata: { ...metadata, ...more }, spec, status };
}

function condition(type: string, status: string, reason: string, message: string) {
  return { type, status, reason, message, observedGeneration: 1, lastTransitionTime: ago(1) };
}

const ready = (status: string, reason: string, message: string, minutes = 1) => ({
  observedGeneration: 1,
  conditions: [{ ...condition('Ready', status, reason, message), lastTransitionTime: ago(minutes) }],
});
const UPGRADING = "Running 'upgrade' action with timeout of 5m0s";
const RELEASED = condition('Released', 'False', 'UpgradeFailed', 'timeout waiting for: [Deployment/x/echo]');
const ROLLED_BACK = condition('Ready', 'False', 'RollbackSucceeded', 'Helm rollback succeeded');
const STALLED = condition('Stalled', 'True', 'RetriesExceeded', 'Failed to upgrade after 3 attempt(s)');
const release = (...conditions: readonly object[]) => live('HelmRelease a', { observedGeneration: 1, conditions });
const dependent = (name: string, on: string, minutes = 1) =>
  live(`Kustomization ${name}`, ready('False', 'DependencyNotReady', `dependency 'x/${on}' is not ready`, minutes), {
    dependsOn: [{ name: on }],
  });
const PARKED = live('Kustomization a', { observedGeneration: -1 }, { suspend: true });
const BROKEN = live('Kustomization a', ready('False', 'BuildFailed', 'no such file'));
const WORKING = ready('Unknown', 'Progressing', 'Reconciliation in progress');
const REBOOTED = live('HelmRelease a', ready('False', 'SourceNotReady', 'does not have an artifact'), {
  chartRef: { kind: 'OCIRepository', name: 'o' },
});

function application(
  sync: string,
  health: string,
  more: object = {},
  spec: object = { syncPolicy: { automated: {} } },
) {
  const operationState = {
    phase: 'Succeeded',
    message: 'successfully synced',
    startedAt: ago(1),
    syncResult: { revision: 'r1' },
  };
  return live(
    'Application a',
    { sync: { status: sync, revision: 'r1' }, health: { status: health }, operationState, ...more },
    spec,
  );
}
const operation = (phase: string, minutes: number, more = {}) => ({
  operationState: { phase, message: 'some tasks', startedAt: ago(minutes), ...more },
});
const WEB = { kind: 'Deployment', namespace: 'x', name: 'web' };
const retry = (retryCount: number, revision: string, status = 'SyncFailed') =>
  operation('Running', 1, {
    retryCount,
    syncResult: { revision, resources: [{ ...WEB, status, message: 'invalid' }] },
  });
const applicationSet = (status: string) =>
  live('ApplicationSet a', { conditions: [condition('ErrorOccurred', status, '', 'no such project')] });

test.for<readonly [string, LiveObject, string | undefined, string?]>([
  ['created suspended', PARKED, 'suspended'],
  ['suspended after a failure', { ...BROKEN, spec: { suspend: true } }, 'suspended'],
  ['rolled back for good', release(STALLED, ROLLED_BACK, RELEASED), 'failed', 'timeout waiting for'],
  ['rolled back once', release(ROLLED_BACK, RELEASED), 'failed', 'timeout waiting for'],
  ['tried again', release(condition('Ready', 'Unknown', '', UPGRADING), RELEASED), 'failed', 'timeout waiting for'],
  [
    'failed in a test',
    release(ROLLED_BACK, condition('TestSuccess', 'False', '', 'hook failed')),
    'failed',
    'hook failed',
  ],
  [
    'corrected',
    release(condition('Ready', 'Unknown', '', UPGRADING), { ...RELEASED, observedGeneration: 0 }),
    'progressing',
  ],
  ['upgrading', release(condition('Ready', 'Unknown', '', UPGRADING)), 'progressing', UPGRADING],
  ['upgrading for an hour', live('HelmRelease a', ready('Unknown', '', UPGRADING, 60)), 'failed', 'over 30 minutes'],
  ['just created', live('HelmRelease a', { observedGeneration: -1 }, {}, { creationTimestamp: ago(1) }), 'progressing'],
  ['without a controller', live('HelmRelease a', { observedGeneration: -1 }), 'failed', 'has not seen'],
  [
    'just edited',
    live('HelmRelease a', ready('True', '', '', 600), {}, { generation: 2, managedFields: [{ time: ago(1) }] }),
    'progressing',
  ],
  ['without its artifact after a reboot', REBOOTED, 'progressing'],
  [
    'being removed',
    live('Kustomization a', ready('True', '', '', 600), {}, { deletionTimestamp: ago(1) }),
    'progressing',
  ],
  ['unable to build', BROKEN, 'failed', 'no such file'],
  [
    'retrying a health check',
    live('Kustomization a', { ...WORKING, history: [{ lastReconciledStatus: 'HealthCheckFailed' }] }),
    'failed',
    'HealthCheckFailed',
  ],
  ['retrying without a history', live('Kustomization a', { ...WORKING, lastAttemptedRevision: 'r1' }), 'failed'],
  [
    'at its interval',
    live('Kustomization a', { ...WORKING, lastAttemptedRevision: 'r1', lastAppliedRevision: 'r1' }),
    'progressing',
  ],
  ['a healthy Application', application('Synced', 'Healthy'), undefined],
  ['an Application with a paused CronJob', application('Synced', 'Suspended'), undefined],
  [
    'a skipped Application',
    live('Application a', {}, {}, { annotations: { 'argocd.argoproj.io/skip-reconcile': 'true' } }),
    'suspended',
  ],
  ['an Application that is synced by hand', application('OutOfSync', 'Healthy', {}, {}), 'suspended'],
  ['a degraded one that is synced by hand', application('OutOfSync', 'Degraded', {}, {}), 'failed'],
  ['a syncing Application', application('OutOfSync', 'Missing', operation('Running', 1)), 'progressing'],
  ['a sync that has failed once', application('OutOfSync', 'Missing', retry(1, 'r1')), 'progressing', 'invalid'],
  ['a sync that has failed again', application('OutOfSync', 'Missing', retry(2, 'r1')), 'failed', 'x/web: invalid'],
  ['a retry that gets further', application('OutOfSync', 'Progressing', retry(4, 'r1', 'Synced')), 'progressing'],
  ['retries after a revert', application('Synced', 'Healthy', retry(4, 'a'.repeat(40))), 'failed', 'older commit'],
  ['retries without a comparison', application('Unknown', 'Healthy', retry(4, 'r0')), 'failed', 'and is retried'],
  [
    'a retry that no resource explains',
    application(
      'OutOfSync',
      'Healthy',
      operation('Running', 1, { retryCount: 2, message: 'denied. Retrying attempt #2' }),
    ),
    'failed',
    'is retried: denied',
  ],
  ['a sound ApplicationSet', applicationSet('False'), undefined],
  ['a broken ApplicationSet', applicationSet('True'), 'failed', 'no such project'],
  ['a stuck Application', application('OutOfSync', 'Missing', operation('Running', 60)), 'failed'],
  [
    'a degraded Application',
    application('Synced', 'Degraded', { resources: [{ ...WEB, status: 'Synced' }] }),
    'failed',
  ],
  ['an Application with starting pods', application('Synced', 'Progressing'), 'progressing'],
  [
    'a degraded Application of Argo CD 2, which records the health of resources',
    application('Synced', 'Degraded', { resources: [{ ...WEB, health: { status: 'Degraded', message: 'too late' } }] }),
    'failed',
    'Deployment x/web: too late',
  ],
  [
    'a refused sync',
    application(
      'OutOfSync',
      'Healthy',
      operation('Failed', 1, { syncResult: { resources: [{ ...WEB, status: 'SyncFailed', message: 'immutable' }] } }),
    ),
    'failed',
    'Deployment x/web: immutable',
  ],
  [
    'a difference in several sources that no sync ends',
    application('OutOfSync', 'Healthy', {
      sync: { status: 'OutOfSync', revisions: ['1.0.0', 'r1'] },
      ...operation('Succeeded', 1, { syncResult: { revision: '', revisions: ['1.0.0', 'r1'] } }),
    }),
    'failed',
  ],
  ['a HelmChart, whose chart is a name', live('HelmChart a', ready('True', '', ''), { chart: 'echo' }), undefined],
  [
    'a difference that no sync ends',
    application('OutOfSync', 'Healthy', { resources: [{ ...WEB, status: 'OutOfSync' }] }),
    'failed',
    'Deployment x/web: it differs',
  ],
])('the state of an object is told: %s', ([, object, state, why = '']) => {
  expect(unsyncedObjects([parseGitOpsObject(object)], NOW)).toMatchObject(
    state ? [{ state, why: expect.stringContaining(why) }] : [],
  );
});

test.each([
  [
    'a chain behind a failure',
    [dependent('c', 'b', 60), dependent('b', 'a'), BROKEN],
    'a failed, c blocked, b blocked',
  ],
  [
    'a long wait behind work',
    [dependent('b', 'a', 60), live('Kustomization a', WORKING)],
    'b progressing, a progressing',
  ],
  ['a long wait behind a suspended object', [PARKED, dependent('b', 'a', 60)], 'b failed, a suspended'],
  ['a cycle', [dependent('a', 'b', 60), dependent('b', 'a', 60)], 'a failed, b failed'],
  ['a failed source', [REBOOTED, live('OCIRepository o', ready('False', '', 'denied'))], 'o failed, a blocked'],
  [
    'an error of its own beside a failed dependency',
    [BROKEN, live('Kustomization b', ready('False', 'BuildFailed', 'bad'), { dependsOn: [{ name: 'a' }] })],
    'a failed, b failed',
  ],
])('only the origin of a wait has failed: %s', (_, objects, states) => {
  const found = unsyncedObjects(objects.map(parseGitOpsObject), NOW).map(
    ({ object, state }) => `${object.replace(/.*\//, '')} ${state}`,
  );

  expect(found.join(', ')).toBe(states);
});

test('no run waits for a suspended object', () => {
  expect(unreadyLines([PARKED, BROKEN])).toEqual(['Kustomization x/a: no such file']);
});

test("a refused login of an ApplicationSet is traced to its generator's repository", () => {
  const url = 'https://git.example/ops';
  const conditions = [condition('ErrorOccurred', 'True', '', 'failed to list refs: authentication required')];
  const generators = [
    { matrix: { generators: [{ clusters: {} }, { git: { repoURL: url } }, { merge: { generators: 'odd' } }] } },
  ];
  const set = parseGitOpsObject(live('ApplicationSet a', { conditions }, { generators }));

  expect(fetchFailureOf(set)).toEqual({ cause: 'login', url });
});

test('an object in an unknown format is an error, and does not count as synced', () => {
  expect(() => parseGitOpsObject(live('Kustomization a', { conditions: 'none' }))).toThrow('status.conditions');
});
