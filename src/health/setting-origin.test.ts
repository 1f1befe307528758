import { expect, test } from 'vitest';
import {
  all,
  cluster,
  evidenceWith,
  facts,
  inside,
  kube,
  log,
  node,
  NOW,
  problem,
  type Change,
} from '../../test/support/doctor-evidence.ts';
import { diagnose } from './diagnose.ts';

const FORWARD = 'machine.sysctls.net.ipv4.ip_forward';
const off = node({ sysctls: { 'net.ipv4.ip_forward': 0 } });
const differs = (...differences: readonly object[]): Change =>
  facts({ config: { differences: differences.map((one) => ({ document: 'v1alpha1', change: 'removed', ...one })) } });
const inFile = (...names: readonly string[]): Change =>
  inside('wanted', { settings: names.map((name, index) => ({ name, where: `cluster.yaml:${17 + index}` })) });
const refused = problem('crash', 'failed to parse kubelet flag: unknown flag: --pods', 'kubelet');
const causeOf = (rule: string, ...changes: readonly Change[]) =>
  diagnose(evidenceWith(...changes)).find((cause) => cause.rule === rule);

test.each<[string, string, Change, RegExp, readonly string[]]>([
  [
    'in the file',
    'forwarding-off',
    all(off, inFile(FORWARD)),
    /^The cluster file sets .*ip_forward` \(cluster.yaml:17\)/,
    [],
  ],
  [
    'set by hand',
    'forwarding-off',
    all(off, differs({ path: FORWARD })),
    /removes it and nothing else/,
    ['ichor apply --prune'],
  ],
  [
    'set by hand beside another one',
    'forwarding-off',
    all(off, differs({ path: FORWARD }, { path: 'machine.env.A' }, { path: 'machine.env.B', mayGo: true })),
    /also removes `machine.env.A` from w-1:/,
    ['ichor apply --prune'],
  ],
  [
    'deleted from the file',
    'forwarding-off',
    all(off, differs({ path: FORWARD, mayGo: true })),
    /differs/,
    ['ichor apply'],
  ],
  [
    'overwritten by hand',
    'forwarding-off',
    all(off, inFile(FORWARD), differs({ path: FORWARD, change: 'changed', from: '0', to: '1' })),
    /differs/,
    ['ichor apply'],
  ],
  ['in no config', 'forwarding-off', all(off, inFile()), /If a pod has changed it/, []],
  [
    'in the file, beside an innocent hand edit',
    'kubelet-bad-setting',
    all(
      refused,
      inFile('machine.kubelet.extraArgs.v', 'machine.kubelet.extraArgs.pods'),
      differs({ path: 'machine.kubelet.extraArgs.max-pods' }),
    ),
    /^The cluster file sets `machine.kubelet.extraArgs.pods` \(cluster.yaml:18\)/,
    [],
  ],
  [
    'not quoted, while the file is not read',
    'kubelet-bad-setting',
    all(refused, differs({ path: 'machine.kubelet.extraArgs.max-pods' })),
    /^Correct or remove/,
    [],
  ],
])('a setting that is %s gets its own advice', (...[, rule, change, remedy, cures]) => {
  const cause = causeOf(rule, change);

  expect(cause?.remedy).toMatch(remedy);
  expect(cause?.commands?.filter(({ role }) => role === 'cure').map(({ argv }) => argv.join(' '))).toEqual(cures);
});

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
