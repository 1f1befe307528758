import { expect, test } from 'vitest';
import { ChangeLog, possibleCauseText, readRevisions, type Change } from './change-log.ts';

const MINUTE = 60_000;
const OLD = 'a'.repeat(40);
const NEW = 'b'.repeat(40);

const kustomization = (attempted: string, reason = 'ReconciliationSucceeded') => ({
  kind: 'Kustomization',
  status: {
    lastAppliedRevision: `main@sha1:${OLD}`,
    lastAttemptedRevision: `main@sha1:${attempted}`,
    conditions: [{ type: 'Ready', reason }],
  },
});
const application = (revision: string) => ({
  kind: 'Application',
  status: { operationState: { syncResult: { revision } } },
});
const release = (lastAttemptedRevision: string) => ({ kind: 'HelmRelease', status: { lastAttemptedRevision } });

/** The object changes between the polls at minutes 0 and 1. */
async function textFor(objects: readonly { kind: string }[], faultMinute: number) {
  const log = new ChangeLog();
  let changes: readonly Change[] = [];

  for (const [minute, object] of objects.entries()) {
    const live = { apiVersion: 'v1', metadata: { namespace: 'apps', name: 'web' }, ...object };
    const list = async ({ plural }: { plural: string }) =>
      plural === `${object.kind.toLowerCase()}s` ? [live as never] : [];
    changes = log.next(
      { at: minute * MINUTE, nodes: [] },
      await readRevisions({ list }, new AbortController().signal),
      [],
    );
  }

  return possibleCauseText(changes, faultMinute * MINUTE)?.replace('Possible cause: shortly before this began, ', '');
}

test.each([
  [
    'a commit that fails its health check',
    [kustomization(OLD), kustomization(NEW, 'HealthCheckFailed')],
    2,
    'Flux applied commit bbbbbbbbbbbb.',
  ],
  ['a commit that Flux cannot build', [kustomization(OLD), kustomization(NEW, 'BuildFailed')], 2, undefined],
  [
    'a commit in the same poll as the fault',
    [kustomization(OLD), kustomization(NEW)],
    0.5,
    'Flux applied commit bbbbbbbbbbbb.',
  ],
  ['a commit after the fault began', [kustomization(OLD), kustomization(NEW)], -1, undefined],
  ['a commit long before', [kustomization(OLD), kustomization(NEW)], 20, undefined],
  ['the commit that the watcher found at its start', [kustomization(NEW), kustomization(NEW)], 2, undefined],
  ['a sync of Argo CD', [application(OLD), application(NEW)], 2, 'Argo CD applied commit bbbbbbbbbbbb.'],
  ['a new chart', [release('1.0.0'), release('1.1.0')], 2, 'Flux installed chart 1.1.0 for apps/web.'],
])('%s is named only if it can be the cause', async (_, objects, faultMinute, text) => {
  expect(await textFor(objects, faultMinute)).toBe(text);
});
