import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { hiddenPartsOfClearValue, hiddenPartsOfForeignValue, secretsOfDocuments } from './hidden-values.ts';
import { valuesOfPatch } from './patch-values.ts';

const manifest = (contents: string): unknown => ({ cluster: { inlineManifests: [{ name: 'a', contents }] } });
const pod = (container: string): string => `machine: { pods: [{ kind: Pod, spec: { containers: [${container}] } }] }`;
const service = (fields: string): string => `{ kind: ExtensionServiceConfig, name: tailscale, ${fields} }`;

const MANIFESTS = [
  'tolerations:\n  - key: node-role.kubernetes.io/control-plane\n    operator: Exists\n',
  'topologyKey: kubernetes.io/hostname\n',
  'valueFrom:\n  secretKeyRef:\n    name: db\n    key: password\n',
  'auth:\n  existingSecret: db-auth\n',
  '- name: DB_PASSWORD\n  valueFrom: {}\n',
  'adminPassword: hunter2\n',
  'smtp_password = "hunter2"\n',
  'export API_KEY=hunter2\n',
  'env:\n  - name: DB_PASSWORD\n    value: hunter2\n',
  'env: [{ name: DB_PASSWORD, value: "hunter2" }]\n',
];

test.each(MANIFESTS)(
  'a manifest is hidden whole if it is foreign, and stays if it is the user’s own: %s',
  (contents) => {
    const values = valuesOfPatch(manifest(contents));

    expect(values.flatMap((value) => hiddenPartsOfForeignValue(value))).toEqual([
      { text: contents.trim(), name: 'A_CONTENTS' },
    ]);
    expect(values.flatMap(hiddenPartsOfClearValue)).toEqual([]);
  },
);

test.each([
  ['machine: { files: [{ path: /var/nut/upsmon.conf, op: create, content: hidden }] }', 'UPSMON_CONF_CONTENT'],
  [service('configFiles: [{ mountPath: /etc/bird.conf, content: hidden }]'), 'BIRD_CONF_CONTENT'],
  [service('environment: [TS_EXTRA_ARGS=hidden, TS_ROUTES=10.0.4.0/24, TS_DEBUG=true]'), 'TS_EXTRA_ARGS'],
  ['machine: { env: { SITE: hidden, no_proxy: 10.0.0.0/8 } }', 'SITE'],
  [pod('{ name: agent, image: "agent:1", args: [hidden] }'), 'AGENT_ARGS'],
  [pod('{ name: agent, env: [{ name: SITE, value: hidden }, { name: TZ, value: Europe/Oslo }] }'), 'SITE'],
  ['{ kind: KindOfALaterTalos, name: own, field: hidden }', 'OWN_FIELD'],
  [
    'machine: { sysctls: { vm.swappiness: "100" }, kubelet: { extraArgs: { api-token: hidden } } }',
    'EXTRA_ARGS_API_TOKEN',
  ],
])('of the foreign patch `%s`, only one value is hidden', (patch, name) => {
  expect(valuesOfPatch(parse(patch)).flatMap((value) => hiddenPartsOfForeignValue(value))).toEqual([
    { text: 'hidden', name },
  ]);
});

test('the password of a URL is hidden even in a manifest that the user keeps in the clear', () => {
  const values = valuesOfPatch(manifest('repo: https://me:hunter2@git.example\n'));

  expect(values.flatMap(hiddenPartsOfClearValue)).toMatchObject([{ text: 'hunter2', name: 'PASSWORD' }]);
});

test('unquoted all-digit secrets and secrets under custom keys are detected', () => {
  expect(secretsOfDocuments([{ bmc_password: 87654321, ipmiPassword: 'hunter2', vmid: 300 }])).toEqual([
    '87654321',
    'hunter2',
  ]);
});
