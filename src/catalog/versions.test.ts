import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { explain } from './explain.ts';
import { compareVersions, isAtLeastMinor, minorOf, parseVersion } from './version.ts';
import {
  isNewerThanExtensionList,
  kubernetesRange,
  lintKubernetes,
  lintUpgrade,
  NEWEST,
  RELEASES,
  upgradePath,
  versionAdvice,
} from './versions.ts';
import { NEXT_TALOS } from '../../test/support/next-release.ts';

test('a release is beyond the catalogue if it is newer than the list of extensions', () => {
  expect(['v1.13.14', 'v1.14.9', 'v1.15.0'].some(isNewerThanExtensionList)).toBe(false);
  expect(['v1.13.15', 'v1.14.10', NEXT_TALOS].every(isNewerThanExtensionList)).toBe(true);
  expect(NEWEST.patch).toBe('1.15.0');
});

test('versions are ordered as semantic versioning orders them', () => {
  const ordered = [
    'v1.9.6',
    '1.12.0-alpha.1',
    '1.12.0-alpha.2',
    '1.12.0-alpha.10',
    '1.12.0-rc.0',
    'v1.12.0',
    'v1.12.2',
    '1.12.11',
    'v2.0.0',
  ];
  expect(ordered.toReversed().toSorted(compareVersions)).toEqual(ordered);
  expect(() => parseVersion('latest')).toThrow(/"latest" is not a version/);
  expect(minorOf('v1.13.9')).toBe('1.13');
  expect(isAtLeastMinor('v1.14.0-rc.1', '1.14')).toBe(true);
});

test('comparing is antisymmetric', async () => {
  const version = fc
    .tuple(fc.nat(3), fc.nat(20), fc.nat(20), fc.constantFrom('', '-rc.1', '-alpha.0'))
    .map(([a, b, c, d]) => `v${a}.${b}.${c}${d}`);
  await fc.assert(
    fc.property(
      version,
      version,
      (a, b) => Math.sign(compareVersions(a, b)) === -Math.sign(compareVersions(b, a)) || compareVersions(a, b) === 0,
    ),
  );
});

test('each Talos minor has a Kubernetes range that includes its default version', () => {
  expect(kubernetesRange('v1.13.9')).toEqual({ oldest: '1.31', newest: '1.36', default: '1.36.3', isKnown: true });
  for (const { minor, kubernetesDefault } of RELEASES) expect(lintKubernetes(minor, kubernetesDefault)).toEqual([]);
});

test('a Kubernetes outside the range is an error, and only a warning for a Talos newer than the catalogue', () => {
  expect(lintKubernetes('v1.11.6', 'v1.35.0')).toMatchObject([
    { severity: 'error', message: 'Talos v1.11.6 supports Kubernetes 1.29 to 1.34, not v1.35.0' },
  ]);
  expect(lintKubernetes('v1.15.0', 'v1.38.1')).toEqual([]);
  expect(lintKubernetes(NEXT_TALOS, 'v1.99.0')).toMatchObject([{ severity: 'warning' }]);
});

test('1.13.2 is reported as a bad release, with the first good version, and 1.13.4 is accepted', () => {
  expect(versionAdvice('v1.13.2')).toMatchObject([
    { severity: 'error', rule: 'talos-known-bad', hint: 'Use v1.13.4 or later.' },
  ]);
  expect(versionAdvice('v1.13.4')).toEqual([]);
  expect(lintUpgrade('v1.12.11', 'v1.13.2')).toMatchObject([{ rule: 'talos-known-bad' }]);
});

test('a Talos version that is newer than the catalogue gets a notice, not an error', () => {
  expect(versionAdvice(NEXT_TALOS).map(({ severity }) => severity)).toEqual(['notice']);
});

test('an upgrade goes through every minor at its newest patch', () => {
  expect(upgradePath('v1.10.2', 'v1.13.9')).toEqual(['v1.10.9', 'v1.11.6', 'v1.12.11', 'v1.13.9']);
  expect(upgradePath('v1.12.1', 'v1.15.0')).toEqual(['v1.13.14', 'v1.14.9', 'v1.15.0']);
  expect(upgradePath('v1.13.9', 'v1.13.9')).toEqual([]);
  expect(lintUpgrade('v1.10.2', 'v1.13.9')).toMatchObject([
    { rule: 'talos-upgrade-skips-minor', hint: 'Upgrade to v1.10.9, then v1.11.6, then v1.12.11, then v1.13.9.' },
  ]);
  expect(lintUpgrade('v1.13.9', 'v1.12.11').map(({ rule }) => rule)).toContain('talos-downgrade');
});

test('explain covers extensions, hardware and kernel arguments, and makes suggestions for unknown terms', () => {
  expect(explain('siderolabs/amdgpu', 'v1.13.9')).toMatchObject([
    { kind: 'extension', source: 'https://github.com/siderolabs/extensions/tree/main/drm/amdgpu' },
  ]);
  expect(explain('zfs', 'v1.13.9').map(({ kind }) => kind)).toEqual(['hardware', 'extension']);
  expect(explain('pti=on', 'v1.13.9')).toMatchObject([{ kind: 'kernel-argument' }]);
  expect(explain('tailscal', 'v1.13.9')).toMatchObject([{ kind: 'unknown', nearest: ['tailscale'] }]);
});
