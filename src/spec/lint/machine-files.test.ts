import { expect, test } from 'vitest';
import { lintWith, rules } from '../../../test/support/linted.ts';

const writes = (file: string): string => `patches:\n  - machine: { files: [{ ${file}, content: x }] }\n`;

test.each([
  ['path: /etc/motd, op: create', 'error file-outside-var'],
  ['path: /var/a', 'error file-operation'],
  ['path: /var/a, op: replace', 'error file-operation'],
  ['path: /etc/cri/containerd.toml, op: overwrite', 'warning cri-config-replaced'],
])('a file with %s: %s', async (file, finding) => {
  expect(rules(await lintWith(writes(file)))).toEqual([finding]);
});

test.each([
  'path: /var/a, op: create',
  'path: /etc/kubernetes/manifests/a.yaml, op: create',
  'path: /etc/cri/conf.d/20-customization.part, op: create',
  'path: /etc/nfsmount.conf, op: overwrite',
])('a file with %s is accepted', async (file) => {
  expect(await lintWith(writes(file))).toEqual([]);
});

test('a file may be created and then appended to, but creating it twice is reported', async () => {
  const files = (op: string): string =>
    `patches:\n  - machine: { files: [{ path: /var/a, op: create, content: x }, { path: /var/a, op: ${op}, content: y }] }\n`;

  expect(await lintWith(files('append'))).toEqual([]);
  expect((await lintWith(files('create')))[0]?.message).toContain('the last entry overwrites the others');
});
