import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { settingDifferences } from '../../observe/machine-config/diff.ts';
import { digestedForm } from '../../observe/machine-config/digested-form.ts';
import { settingDiffs } from './setting-diff.ts';

const config = (cluster: object = {}, machine: object = {}): string =>
  stringify({
    version: 'v1alpha1',
    machine: { type: 'worker', ...machine },
    cluster: { clusterName: 'a', ...cluster },
  });
const shown = (from: string, to: string): string =>
  settingDiffs(settingDifferences(from, to))
    .map(({ text }) => text)
    .join('\n');
const manifests = (...extraManifests: string[]): string => config({ extraManifests });
const file = (content: string, permissions = 0o644): string =>
  config({}, { files: [{ path: '/etc/a', permissions, content }] });
const flag = (name: string, value: string): string => config({ apiServer: { extraArgs: { [name]: value } } });
const RELEASE = 'https://github.com/a/b/releases/download/v1.2.0/standard-install.yaml';

test.each([
  [config(), config({}, { kubelet: { disableManifestsDirectory: true } }), 'disableManifestsDirectory: true'],
  [
    config(),
    config({ scheduler: { config: { constraints: [{ topologyKey: 'zone', maxSkew: 1 }] } } }),
    'topologyKey: zone',
  ],
  [config(), flag('tls-private-key-file', '/etc/a/tls.key'), 'file: /etc/a/tls.key'],
  [config(), file('a\nb\n'), 'permissions: 0o644, content: (2 lines, not shown)'],
  [file('a'), file('a', 0o600), 'permissions: 0o644 -> 0o600'],
  [file('a\nb\n'), file('a\nc\nd\n'), 'content (2 lines added, 1 removed; text not shown)'],
  [config(), manifests(RELEASE), '[https://github.com/…/v1.2.0/standard-install.yaml]'],
  [
    manifests(RELEASE),
    manifests(RELEASE.replace('1.2', '1.3')),
    'cluster.extraManifests: + https://github.com/…/v1.3.0/',
  ],
])('the plan shows edit %#', (from, to, words) => {
  expect(shown(from, to)).toContain(words);
});

test.each([
  ...[
    'https://me:canary@a.test/b.yaml',
    'https://canary:12/34@a.test/b.yaml',
    'https://a.test/canary/b.yaml',
    'https://a.test/b.yaml?token=canary',
    'https://a.test/b.yaml#canary',
    'https://canary0123456789abc.a.test/b.yaml',
  ].map((url) => manifests(url)),
  file('canary'),
  flag('token', 'https://canary.test'),
  flag('password-file', 'canary'),
  config({}, { env: { topologyKey: 'canary' } }),
  config({ ca: { key: 'canary' } }),
])('what may be secret stays hidden in %j', (text) => {
  expect(shown(config(), text) + shown(text, config())).not.toContain('canary');
});

test.each([
  ['nodeLabels', 'example.com/environment'],
  ['nodeLabels', 'example.com/auth'],
  ['nodeAnnotations', 'example.com/token-issuer'],
  ['sysctls', 'kernel.keys.maxkeys'],
])('the file’s own %s.%s is shown, and hashed as before', (map, name) => {
  const before = config({}, { [map]: { [name]: 'staging' } });
  const after = config({}, { [map]: { [name]: 'production' } });

  expect(shown(config(), after)).toContain('production');
  expect(shown(before, after)).toContain('staging -> production');
  expect(shown(before, config())).not.toContain('staging');
  expect(settingDifferences(before, after).map(digestedForm)).toEqual([{ from: '(secret)', to: '(secret)' }]);
});

test('a new document shows its labels whatever their names', () => {
  const node = { apiVersion: 'v1alpha1', kind: 'KubeNodeConfig', labels: { 'example.com/auth': 'oidc' } };
  const differences = settingDifferences(config(), `${config()}---\n${stringify(node)}`);

  expect(settingDiffs(differences)[0]?.text).toContain('oidc');
});

const pod = (name: string, container: object = {}) => ({
  metadata: { name },
  spec: { containers: [{ name: 'main', image: 'a:1', command: ['sleep'], args: ['10000'], ...container }] },
});
const pods = (...list: object[]): string => config({}, { pods: list });

test.each([
  [{ args: ['20000'] }, 'machine.pods[b].spec.containers[main].args: (secret) -> [20000]'],
  [{ image: 'a:2' }, 'machine.pods[b].spec.containers[main].image: a:1 -> a:2'],
  [{ args: ['-pcanary'] }, 'change machine.pods[b].spec.containers[main].args (value not shown)'],
  [{ args: ['--password', 'canary'] }, 'change machine.pods[b].spec.containers[main].args (value not shown)'],
])('a static pod shows only what differs: %j', (edit, text) => {
  const before = pods(pod('a'), pod('b'));
  const after = pods(pod('b', edit), pod('a'));

  expect(shown(before, after)).toBe(text);
  expect(JSON.stringify(settingDifferences(before, after).map(digestedForm))).not.toMatch(/parts|args: \[/);
});

test('a static pod in a document of its own shows a new argument, unless it may follow a secret’s flag', () => {
  const withArguments = (...args: string[]): string =>
    `${config()}---\n${stringify({ apiVersion: 'v1alpha1', kind: 'KubeStaticPodConfig', name: 'a', pod: pod('a', { args }) })}`;

  expect(shown(withArguments('10000'), withArguments('20000'))).toContain('args: + 20000, - (value not shown)');
  expect(shown(withArguments('--token', 'a'), withArguments('--token', 'canary'))).not.toContain('canary');
});
