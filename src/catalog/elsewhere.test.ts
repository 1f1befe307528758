import { expect, test } from 'vitest';
import { explainForeignTerm, extensionsForPackages } from './elsewhere.ts';

// @proves S1-2
test('a package is explained as the extension that has the same', () => {
  expect(explainForeignTerm('open-iscsi')?.text).toMatch(/on Talos it is the extension iscsi-tools\. .*read-only/);
  expect(explainForeignTerm('wireguard-tools')?.text).toContain('built into the kernel');
  expect(explainForeignTerm('apt')?.text).toContain('no package manager');
});

test('what Talos calls the same is left to its own explanation', () => {
  expect(explainForeignTerm('tailscale')).toBeUndefined();
  expect(explainForeignTerm('iscsi-tools')).toBeUndefined();
});

test('only packages that have an extension become extensions, each once', () => {
  expect(extensionsForPackages(['open-iscsi', 'iscsi-initiator-utils', 'htop', 'wireguard-tools'], 'v1.13.9')).toEqual([
    'iscsi-tools',
  ]);
});
