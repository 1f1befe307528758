/** Settings that a migration must not lose. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { migrateConfig } from './migrate.ts';

test('both Secret encryption keys are kept, secretbox first, and unencrypted Secrets stay readable', () => {
  const both = 'cluster:\n  aescbcEncryptionSecret: YQ==\n  secretboxEncryptionSecret: Yg==\n';

  const { text } = migrateConfig(both, { from: 'v1.13', to: 'v1.14' });

  expect(text).toMatch(
    /secretbox:\s+keys:\s+- name: key2\s+secret: Yg==\s+- aescbc:\s+keys:\s+- name: key1\s+secret: YQ==\s+- identity: \{\}/,
  );
});

test('kubelet settings stay in v1alpha1 if there are extra mounts', () => {
  const patch = 'machine:\n  kubelet:\n    extraConfig: { maxPods: 200 }\n    extraMounts: [{ destination: /var/a }]\n';

  expect(migrateConfig(patch, { from: 'v1.13', to: 'v1.14' }).text).toBe(patch);
});

test('arguments that kube-proxy would ignore become fields of its config file', () => {
  const patch =
    'cluster:\n  proxy:\n    extraArgs: { metrics-bind-address: "0.0.0.0:10249", ipvs-strict-arp: "true", v: "2" }\n';

  expect(parse(migrateConfig(patch, { from: 'v1.13', to: 'v1.14' }).text)).toMatchObject({
    config: { metricsBindAddress: '0.0.0.0:10249', ipvs: { strictARP: true } },
    extraArgs: { v: '2' },
  });
});
