import { expect, test } from 'vitest';
import { all, cluster, evidenceWith, kube, log, node, NOW, type Change } from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';

const off = node({ sysctls: { 'net.ipv4.ip_forward': 0 } });
const causeOf = (rule: string, ...changes: readonly Change[]) =>
  diagnose(evidenceWith(...changes)).find((cause) => cause.rule === rule);
const manifest = (error: string, ageMs = 0): Change =>
  log('controller-runtime', `k8s.ExtraManifestController error downloading "https://a.test": ${error}`, ageMs);
const running = cluster({ run: { holder: 'ichor apply', nodes: 'any' } });
const noDns = node({ dnsError: 'server misbehaving' });
const refusal = (message: string): Change =>
  kube({ refusals: [{ object: 'Deployment a/b', by: 'controller', message }] });

test.each<[string, boolean, string, Change]>([
  ['forwarding-off', true, 'during a run', all(off, running)],
  ['pods-refused', true, 'by a quota during a run', all(refusal('exceeded quota: q'), running)],
  [
    'pods-refused',
    false,
    'for a missing account during a run',
    all(refusal('error looking up service account'), running),
  ],
  ['manifest-fails', true, 'with 401 beside a DNS fault', all(manifest('bad response code: 401'), noDns)],
  [
    'manifest-fails',
    false,
    'in a lookup beside a DNS fault',
    all(manifest('lookup a.test: server misbehaving'), noDns),
  ],
  [
    'manifest-fails',
    false,
    'before the last config change',
    all(manifest('EOF', 60_000), node({ config: { links: [], mirrors: [], changedAt: NOW - 30_000 } })),
  ],
])('%s is a cause of its own: %s, %s', (rule, isCause, _, change) => {
  expect(causeOf(rule, change) !== undefined).toBe(isCause);
});
