import { expect, test } from 'vitest';
import { secretsOfDocuments, secretTextsIn } from './secret-texts.ts';

const manifest = (contents: string): unknown => ({ cluster: { inlineManifests: [{ name: 'a', contents }] } });

test.each([
  'tolerations:\n  - key: node-role.kubernetes.io/control-plane\n    operator: Exists\n',
  'topologyKey: kubernetes.io/hostname\n',
  'valueFrom:\n  secretKeyRef:\n    name: db\n    key: password\n',
  'auth:\n  existingSecret: db-auth\n',
  '- name: DB_PASSWORD\n  valueFrom: {}\n',
])('a manifest value that is only a name is not treated as a secret: %s', (contents) => {
  expect(secretTextsIn(manifest(contents))).toEqual([]);
});

test.each([
  ['adminPassword: hunter2\n', 'ADMIN_PASSWORD'],
  ['smtp_password = "hunter2"\n', 'SMTP_PASSWORD'],
  ['export API_KEY=hunter2\n', 'API_KEY'],
  ['env:\n  - name: DB_PASSWORD\n    value: hunter2\n', 'DB_PASSWORD'],
  ['env: [{ name: DB_PASSWORD, value: "hunter2" }]\n', 'DB_PASSWORD'],
  ['repo: https://me:hunter2@git.example\n', 'PASSWORD'],
])('a secret in a manifest gets a variable name: %s', (contents, name) => {
  expect(secretTextsIn(manifest(contents)).flatMap(({ parts }) => parts)).toEqual([{ text: 'hunter2', name }]);
});

test('unquoted all-digit secrets and secrets under custom keys are detected', () => {
  expect(secretsOfDocuments([{ bmc_password: 87654321, ipmiPassword: 'hunter2', vmid: 300 }])).toEqual([
    '87654321',
    'hunter2',
  ]);
});
