import { expect, test } from 'vitest';
import { evidenceWith, kube, NOW } from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';
import { readIssuerErrors, readPodErrors } from './pod-logs.ts';
import { sourceOf, sessionListing } from '../../../test/support/kubernetes-source.ts';
import type { LogLine } from '../evidence.ts';

const LINE =
  'E0601 12:00:00.000000       1 oidc.go:433] oidc authenticator: initializing plugin: Get "https://id.test/.well-known/openid-configuration": dial tcp 10.0.4.9:443: connect: connection refused';

function sourceWith(pod: object, lines: readonly LogLine[]) {
  const nodes = ['cp-1', 'w-1'].map((name) => ({ metadata: { name } }));

  return sourceOf(sessionListing({ pods: [pod], nodes }), { podLog: async () => lines });
}

test.each([
  ['a running API server', 5, 600, true],
  ['an API server that has reached it since', 60, 600, false],
  ['a replaced API server', 20, 10, false],
])('whether an unreachable issuer in the log of %s is a fault', async (...[, lineAgeS, podAgeS, isFault]) => {
  const creationTimestamp = new Date(NOW - podAgeS * 1_000).toISOString();
  const pod = {
    metadata: { namespace: 'kube-system', name: 'kube-apiserver-cp-1', creationTimestamp },
    spec: { nodeName: 'cp-1' },
  };
  const source = sourceWith(pod, [{ at: NOW - lineAgeS * 1_000, text: LINE }]);

  const causes = diagnose(evidenceWith(kube({ issuerErrors: await readIssuerErrors(source) })));

  const expected = { nodes: ['cp-1'], evidence: [expect.stringContaining('https://id.test/')], severity: 'error' };
  expect(causes).toMatchObject(isFault ? [expected] : []);
});

test.each([
  ['a system pod', true, {}],
  ['a CNI agent in its own namespace', true, { namespace: 'cilium', name: 'cilium-x7k2p' }],
  ["a user's pod", false, { namespace: 'media' }],
  ['a pod in its first minute', false, { creationTimestamp: new Date(NOW - 30_000).toISOString() }],
  ['a pod that is being deleted', false, { deletionTimestamp: new Date(NOW).toISOString() }],
])('whether the errors of %s are kept', async (_, isKept, metadata) => {
  const pod = { metadata: { namespace: 'kube-system', name: 'one', ...metadata }, spec: { nodeName: 'w-1' } };
  const lines = [LINE, 'level=info msg=ready'].map((text) => ({ at: NOW, text }));

  const podErrors = await readPodErrors(sourceWith(pod, lines));

  expect(podErrors).toMatchObject(isKept ? [{ node: 'w-1', lines: [{ text: LINE }] }] : []);
});
