import { expect, test } from 'vitest';
import { evidenceWith, kube, NOW } from '../../../test/support/doctor-evidence.ts';
import { diagnose } from '../diagnose.ts';
import { readApiErrors } from './pod-logs.ts';
import { readIgnoredPolicies } from './services.ts';
import { sourceOf, sessionListing } from '../../../test/support/kubernetes-source.ts';

const agent = (name: string, ...containers: readonly string[]) => ({
  metadata: { namespace: 'kube-system', name },
  spec: { template: { spec: { containers: containers.map((one) => ({ name: one })) } } },
});

test.each([
  ['flannel alone', 'shop', [agent('kube-flannel')], true],
  ['flannel with its switch', 'shop', [agent('kube-flannel', 'kube-network-policies')], false],
  ['flannel beside kube-router', 'shop', [agent('kube-flannel'), agent('kube-router')], false],
  ['Cilium', 'shop', [agent('cilium')], false],
  ['flannel alone', 'flux-system', [agent('kube-flannel')], false],
])('whether, under %s, a policy in %s is reported', async (...[, namespace, daemonsets, isReported]) => {
  const source = sourceOf(
    sessionListing({ daemonsets, networkpolicies: [{ metadata: { namespace, name: 'closed' } }] }),
  );

  const causes = diagnose(evidenceWith(kube({ ignoredPolicies: await readIgnoredPolicies(source) })));

  const expected = { rule: 'network-policies-ignored', evidence: ['flannel ignores NetworkPolicy shop/closed'] };
  expect(causes).toMatchObject(isReported ? [expected] : []);
});

const DISTRUST =
  'E0601 12:00:00.000000 1 scraper.go:149] "Failed to scrape node" err="x509: cannot validate certificate for 10.0.4.9"';

test.each([
  [DISTRUST, 'cannot validate certificate', true],
  ['failed to reach the database', 'the database', false],
])('an unavailable APIService is shown with the line %s of its pod', async (text, quoted, namesFeature) => {
  const metadata = { namespace: 'watch', name: 'metrics' };
  const labels = { app: 'metrics' };
  const session = sessionListing({
    apiservices: [
      {
        metadata: { name: 'v1.a.test' },
        spec: { service: metadata },
        status: { conditions: [{ type: 'Available', status: 'False' }] },
      },
    ],
    services: [{ metadata, spec: { selector: labels } }],
    pods: [
      { metadata: { namespace: 'watch', name: 'other' } },
      { metadata: { namespace: 'watch', name: 'one', labels } },
    ],
  });
  const podLog = async () => [text, 'serving'].map((line) => ({ at: NOW, text: line }));
  const unavailableApis = [
    { name: 'v1.a.test', service: 'watch/metrics', reason: 'MissingEndpoints', message: '', since: 0 },
  ];

  const [cause] = diagnose(
    evidenceWith(kube({ unavailableApis, apiErrors: await readApiErrors(sourceOf(session, { podLog })) })),
  );

  expect(cause?.evidence.at(-1)).toMatch(new RegExp(`^pod watch/one: .*${quoted}`));
  expect(JSON.stringify(cause).includes('metrics-server: { install: true }')).toBe(namesFeature);
});
