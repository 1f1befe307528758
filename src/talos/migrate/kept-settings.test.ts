/** Settings that a migration must not lose. */
import { expect, test } from 'vitest';
import { migrateConfig } from './migrate.ts';

test('both encryption keys of Secrets are kept, secretbox first', () => {
  const both = 'cluster:\n  aescbcEncryptionSecret: YQ==\n  secretboxEncryptionSecret: Yg==\n';

  const { text } = migrateConfig(both, { from: 'v1.13', to: 'v1.14' });

  expect(text).toMatch(
    /secretbox:\s+keys:\s+- name: key2\s+secret: Yg==\s+- aescbc:\s+keys:\s+- name: key1\s+secret: YQ==/,
  );
});

test('the settings of the kubelet stay beside its extra mounts', () => {
  const patch = 'machine:\n  kubelet:\n    extraConfig: { maxPods: 200 }\n    extraMounts: [{ destination: /var/a }]\n';

  expect(migrateConfig(patch, { from: 'v1.13', to: 'v1.14' }).text).toBe(patch);
});
