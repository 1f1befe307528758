import { expect, test } from 'vitest';
import { evidenceWith, kube } from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';
import { readEndedRefusals, readRefusals } from './admission.ts';
import { sourceOf, sessionListing } from '../../../test/support/kubernetes-source.ts';

const message = 'Internal error occurred: failed calling webhook "a.test": no endpoints available';
const deployment = {
  kind: 'Deployment',
  metadata: { namespace: 'kube-system', name: 'coredns' },
  spec: { replicas: 2 },
  status: { replicas: 1, conditions: [{ type: 'ReplicaFailure', status: 'True', message }] },
};

test.each([
  ['a.test', 'error', 'is unreachable'],
  ['other.test', 'warning', 'is gone'],
])("with the webhook %s, a controller's old refusal is the %s that it %s", async (name, severity, words) => {
  const lists: Record<string, object[]> = {
    deployments: [deployment],
    validatingwebhookconfigurations: [{ webhooks: [{ name }] }],
  };
  const session = sessionListing(lists);
  const source = sourceOf({
    ...session,
    objects: { ...session.objects, apply: async () => ({ kind: 'conflict', fields: [] }) },
  });

  const readings = { refusals: await readRefusals(source), endedRefusals: await readEndedRefusals(source) };

  expect(diagnose(evidenceWith(kube(readings)))).toMatchObject([
    { rule: 'webhook-down', severity, message: expect.stringContaining(words) },
  ]);
});
