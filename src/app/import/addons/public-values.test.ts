import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { publicValues } from './public-values.ts';

function filtered(text: string) {
  const notes: string[] = [];
  return { values: publicValues({ note: (_, what) => void notes.push(what) }, parse(text)), notes };
}

test.each([
  'configs: { secret: { argocdServerAdminPassword: "$2a$10$hidden" } }',
  'configs: { secret: { extra: { any: hidden } } }',
  'configs: { repositories: { ops: { sshPrivateKey: hidden } } }',
  'configs: { cm: { oidc.config: "name: a\\nclientSecret: hidden" } }',
  'configs: { cm: { dex.config: "config:\\n  bindPW: hidden" } }',
  'notifications: { secret: { items: { slack: hidden } } }',
  'externalRedis: { password: 123456 }',
  'externalRedis: { password: $hidden }',
  'server: { env: [{ name: API_TOKEN, value: hidden }] }',
  'server: { extraArgs: [--redis-password=hidden] }',
  'server: { extraArgs: [--redis-password, hidden] }',
  'extraObjects: [{ kind: Secret, stringData: { any: hidden } }]',
  'clustermesh: { config: { clusters: [{ name: a, tls: { key: hidden } }] } }',
])('`%s` is left out and reported', (text) => {
  expect(filtered(text)).toEqual({ values: undefined, notes: [expect.not.stringContaining('hidden')] });
});

test.each([
  'tolerations: [{ key: gpu, value: a }]',
  'hubble: { tls: { server: { existingSecret: certs } } }',
  'configs: { secret: { createSecret: false } }',
  'configs: { cm: { oidc.config: "name: a\\nclientSecret: $oidc:secret" } }',
  'env: [{ name: API_TOKEN, valueFrom: { secretKeyRef: { name: a, key: token } } }]',
  'resources: {}',
])('`%s` is kept', (text) => {
  expect(filtered(text)).toEqual({ values: parse(text), notes: [] });
});
