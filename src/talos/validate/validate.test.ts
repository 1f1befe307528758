import { expect, test } from 'vitest';
import { pathText } from '../documents/finding.ts';
import { validateConfig } from './validate.ts';
import { NEXT_TALOS } from '../../../test/support/next-release.ts';

const WORKER = `version: v1alpha1
machine:
  type: worker
  token: aaaaaa.bbbbbbbbbbbbbbbb
  ca: {crt: Zm9v, key: ""}
  install: {disk: /dev/sda}
  features: {hostDNS: {enabled: true, forwardKubeDNSToHost: true}}
cluster:
  controlPlane: {endpoint: https://10.5.0.2:6443}
`;

test('all problems are listed at once, each with its document, path and position', () => {
  const text = `${WORKER}---
apiVersion: v1alpha1
kind: VLANConfig
name: lan.9000
vlanID: 9000
`;

  const { load, errors } = validateConfig(text, { talos: 'v1.13.9', mode: 'metal' });

  expect(load).toEqual([]);
  expect(errors.map((one) => [one.document?.kind, pathText(one.path), one.position])).toEqual([
    ['VLANConfig', 'vlanID', { line: 14, column: 9 }],
    ['VLANConfig', 'parent', { line: 11, column: 1 }],
  ]);
});

test('all unknown keys are listed, each with a suggestion', () => {
  const text = 'apiVersion: v1alpha1\nkind: HostnameConfig\nhostnam: a\nautos: off\n';

  const { load } = validateConfig(text, { talos: 'v1.13.9', mode: 'metal' });

  expect(load.map((one) => [pathText(one.path), one.hint, one.position?.line])).toEqual([
    ['hostnam', 'Did you mean hostname?', 3],
    ['autos', 'Did you mean auto?', 4],
  ]);
});

test('for a Talos newer than the tables, unknown kinds and keys are notices, not errors', () => {
  const text =
    'apiVersion: v1alpha1\nkind: QuantumConfig\nname: a\n---\napiVersion: v1alpha1\nkind: HostnameConfig\nauto: stable\nfuture: 1\n';

  const newer = validateConfig(text, { talos: NEXT_TALOS, mode: 'metal' });
  const known = validateConfig(text, { talos: 'v1.14.1', mode: 'metal' });

  expect([newer.load, newer.errors]).toEqual([[], []]);
  expect(newer.notices.map((one) => one.document?.kind)).toEqual(['QuantumConfig', 'HostnameConfig']);
  expect(known.load).toHaveLength(2);
});

test('a hostname in v1alpha1 conflicts with a HostnameConfig', () => {
  const text = `${WORKER.replace('  install', '  network: {hostname: a}\n  install')}---\napiVersion: v1alpha1\nkind: HostnameConfig\nauto: stable\n`;

  const { errors } = validateConfig(text, { talos: 'v1.12.7', mode: 'metal' });

  expect(errors.map((one) => one.message)).toEqual([
    expect.stringContaining('`machine.network.hostname` is set as well'),
  ]);
});

test('kernel arguments together with grubUseUKICmdline are refused from 1.12 on', () => {
  const text = WORKER.replace('{disk: /dev/sda}', '{disk: /dev/sda, extraKernelArgs: [a=b], grubUseUKICmdline: true}');

  expect(validateConfig(text, { talos: 'v1.12.7', mode: 'metal' }).errors).toHaveLength(1);
  expect(validateConfig(text, { talos: 'v1.11.6', mode: 'metal' }).load).toHaveLength(1);
  expect(validateConfig(text, { talos: 'v1.12.7', mode: 'cloud' }).errors).toEqual([]);
});

test('strict turns v1alpha1 warnings into errors', () => {
  const text = WORKER.replace('type: worker', 'type: join');

  const plain = validateConfig(text, { talos: 'v1.13.9', mode: 'metal' });
  const strict = validateConfig(text, { talos: 'v1.13.9', mode: 'metal', strict: true });

  expect([plain.errors.length, plain.warnings.length]).toEqual([0, 1]);
  expect([strict.errors.length, strict.warnings.length]).toEqual([1, 0]);
});

test('an invalid selector gets a readable error message', () => {
  const volume = (match: string): string =>
    `apiVersion: v1alpha1\nkind: UserVolumeConfig\nname: data\nprovisioning: {minSize: 1GiB, diskSelector: {match: '${match}'}}\n`;
  const said = (match: string): string | undefined =>
    validateConfig(volume(match), { talos: 'v1.14.1', mode: 'metal' }).errors[0]?.message;

  expect(said('disk.transport == "nvme" && !system_disk')).toBeUndefined();
  expect(said('disk.size > 100')).toContain('write whole numbers that are compared with sizes as 10u');
  expect(said('disk.sise > 100u')).toContain('there is no field "sise" in DiskSpec');
  expect(said('disk.size')).toContain('the result is uint, but must be bool');
});

test('messages never quote keys and certificates', () => {
  const text = 'apiVersion: v1alpha1\nkind: WireguardConfig\nname: wg0\nprivateKey: c2VjcmV0LXNlY3JldA==\n';

  const { errors } = validateConfig(text, { talos: 'v1.14.1', mode: 'metal' });

  expect(errors).toHaveLength(1);
  expect(JSON.stringify(errors)).not.toContain('c2VjcmV0');
});

test('a `kind` that does not match its YAML tag is reported as a load error', () => {
  const text = 'apiVersion: v1alpha1\nkind: !!bool HostnameConfig\nname: !!int a\n';

  expect(validateConfig(text, { talos: 'v1.14.1', mode: 'metal' }).load).toEqual([
    expect.objectContaining({ message: expect.stringContaining('does not fit its value') }),
  ]);
});

test.each([
  ['v1.13.9', 'errors'],
  ['v1.13.40', 'warnings'],
  ['v1.16.0', 'warnings'],
] as const)('for Talos %s, rule violations are reported as %s', (talos, list) => {
  const text = `${WORKER}---\n{ apiVersion: v1alpha1, kind: VLANConfig, name: lan.9000, parent: lan, vlanID: 9000 }`;

  const verdict = validateConfig(text, { talos, mode: 'metal' });

  expect(verdict[list].map(({ path }) => pathText(path))).toContain('vlanID');
  expect(verdict.errors.length > 0).toBe(list === 'errors');
});

test.each([
  ['EtcFileConfig', 'name: iscsi/iscsid.conf', ['v1.14.8', 'v1.15.0'], ['v1.14.7']],
  ['EtcFileConfig', 'name: a//b', ['v1.14.7'], ['v1.14.8', 'v1.15.0']],
  ['TimeSyncConfig', 'ptp: { devices: [/dev/sda] }', ['v1.13.9', 'v1.14.2'], ['v1.14.3', 'v1.15.0']],
  ['ExistingVolumeConfig', 'name: a, discovery: { volumeSelector: { match: system_disk } }', ['v1.15.0'], ['v1.14.9']],
  [
    'ExistingVolumeConfig',
    'name: a, discovery: { volumeSelector: { match: boot_disk.orValue(false) } }',
    ['v1.15.0'],
    ['v1.14.9'],
  ],
])('%s with %s is accepted by %j, and refused by %j', (kind, rest, accepting, refusing) => {
  const text = `{ apiVersion: v1alpha1, kind: ${kind}, ${rest} }`;
  const isRefused = (talos: string): boolean => validateConfig(text, { talos, mode: 'metal' }).errors.length > 0;

  expect([...accepting, ...refusing].filter(isRefused)).toEqual(refusing);
});

test("Talos 1.15.0 knows Flannel's healthzPort, and refuses it beside the argument", () => {
  const text =
    '{ apiVersion: v1alpha1, kind: KubeFlannelCNIConfig, healthzPort: 8081, extraArgs: [--healthz-ip=0.0.0.0] }';

  const { load, errors } = validateConfig(text, { talos: 'v1.15.0', mode: 'metal' });

  expect(load).toEqual([]);
  expect(errors.map(({ path }) => path.join())).toContain('extraArgs,0');
});
