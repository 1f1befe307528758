import { expect, test } from 'vitest';
import { patchWithReferences } from './encrypted-patch.ts';

const PATCH = `machine:
  registries: { config: { ghcr.io: { auth: { username: robot, password: hunter2 } } } }
  sysctls: { net.core.somaxconn: "4096" }
  kubelet: { extraConfig: { maxPods: 200 } }
`;

/** Imitates SOPS: values become ciphertext, and keys stay readable. */
function encrypted(text: string): string {
  return text.replaceAll(/(?<=: )("?)([\w-]+)\1(?=[ ,\n])/g, '"ENC[AES256_GCM,data:AA==]"');
}

const free = (): boolean => false;

test('each encrypted string becomes a reference into the file, while keys and numbers are kept', () => {
  const patch = patchWithReferences({ file: 'a.sops.yaml', text: PATCH, encrypted: encrypted(PATCH) }, free);

  expect(patch?.text).toContain('password: "${PASSWORD}"');
  expect(patch?.text).toContain('net.core.somaxconn: "${NET_CORE_SOMAXCONN}"');
  expect(patch?.text).toContain('maxPods: 200');
  expect(patch?.text).not.toContain('hunter2');
  expect(patch?.variables.map(({ name, key }) => [name, key])).toEqual([
    ['USERNAME', 'machine.registries.config.ghcr.io.auth.username'],
    ['PASSWORD', 'machine.registries.config.ghcr.io.auth.password'],
    ['NET_CORE_SOMAXCONN', 'machine.sysctls.net.core.somaxconn'],
  ]);
});

test('a variable name that is already in use is prefixed with its parent key', () => {
  const file = { file: 'a.sops.yaml', text: PATCH, encrypted: encrypted(PATCH) };

  const patch = patchWithReferences(file, (name) => name === 'PASSWORD');

  expect(patch?.variables.map(({ name }) => name)).toContain('AUTH_PASSWORD');
});

test.each([
  ['one of several entries of a list', 'machine:\n  certSANs:\n    - a.example\n    - b.example\n'],
  ['a file of several documents', 'machine:\n  type: worker\n---\nkind: KubeSpanConfig\n'],
  ['a template', 'machine:\n  env: { A: "{{ .X }}", B: word }\n'],
  ['operations', '- op: add\n  path: word\n'],
])('a value in %s cannot be referenced', (_, text) => {
  const cipher = encrypted(text).replaceAll(/(?<=- )[\w.]+$/gm, 'ENC[AES256_GCM,data:AA==]');

  expect(patchWithReferences({ file: 'a.sops.yaml', text, encrypted: cipher }, free)).toBeUndefined();
});
