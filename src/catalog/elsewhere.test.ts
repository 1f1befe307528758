import { expect, test } from 'vitest';
import { explainForeignTerm, extensionsForPackages } from './elsewhere.ts';

test('the explanation of a distribution package names its Talos equivalent', () => {
  expect(explainForeignTerm('open-iscsi')?.text).toMatch(/on Talos it is the extension iscsi-tools\. .*read-only/);
  expect(explainForeignTerm('wireguard-tools')?.text).toContain('built into the kernel');
  expect(explainForeignTerm('apt')?.text).toContain('no package manager');
});

test('a name that Talos also uses is not explained as a foreign term', () => {
  expect(explainForeignTerm('tailscale')).toBeUndefined();
  expect(explainForeignTerm('iscsi-tools')).toBeUndefined();
});

test('packages map to extensions without duplicates, and packages without an extension are skipped', () => {
  expect(extensionsForPackages(['open-iscsi', 'iscsi-initiator-utils', 'htop', 'wireguard-tools'], 'v1.13.9')).toEqual([
    'iscsi-tools',
  ]);
});
