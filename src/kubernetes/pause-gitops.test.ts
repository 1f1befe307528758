import { expect, test, vi } from 'vitest';
import { EMPTY_KUBERNETES } from '../../test/support/empty-kubernetes.ts';
import { resumeGitOps } from './pause-gitops.ts';
import type { LiveObject, ObjectServer } from './port.ts';
import { RECORDS } from './records.ts';

test('a damaged record of the pause is an error, and the sync policy stays', async () => {
  const annotations = { [RECORDS.paused.name]: '{"automated":' };
  const application: LiveObject = {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name: 'db', namespace: 'argocd', uid: '1', resourceVersion: '1', annotations },
    spec: { syncPolicy: { syncOptions: ['ServerSideApply=true'] } },
  };
  const write = vi.fn<() => Promise<LiveObject>>();
  const server: ObjectServer = {
    ...EMPTY_KUBERNETES.objects,
    list: async ({ plural }) => (plural === 'applications' ? [application] : []),
    get: async () => application,
    merge: write,
    patch: write,
  };

  await expect(resumeGitOps(server, {})).rejects.toThrow('Application argocd/db cannot be resumed');
  expect(write).not.toHaveBeenCalled();
});
