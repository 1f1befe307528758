import { expect, test } from 'vitest';
import { migrateConfig } from './migrate.ts';

function migratedArguments(lines: readonly string[]) {
  const text = `cluster:\n  apiServer:\n    extraArgs:\n${lines.map((line) => `      ${line}\n`).join('')}`;
  const { notices, text: after } = migrateConfig(text, { from: '1.13', to: '1.14' });
  return { notices: notices.map(({ message }) => message), text: after };
}

test('OpenID Connect arguments become an equivalent authentication config', () => {
  const { notices, text } = migratedArguments([
    '# our login',
    'oidc-issuer-url: https://auth.example/realms/a',
    'oidc-client-id: kubernetes',
    'oidc-groups-claim: groups',
    'oidc-required-claim: [a=b, c=d=e]',
    'v: "2" # loud',
  ]);

  expect(text).toBe(`# our login
apiVersion: v1alpha1
kind: KubeAuthenticationConfig
configuration:
  anonymous:
    conditions:
      - path: /livez
      - path: /readyz
      - path: /healthz
    enabled: true
  jwt:
    - issuer:
        url: https://auth.example/realms/a
        audiences:
          - kubernetes
      claimMappings:
        username:
          claim: sub
          prefix: https://auth.example/realms/a#
        groups:
          claim: groups
          prefix: ""
      claimValidationRules:
        - claim: a
          requiredValue: b
        - claim: c
          requiredValue: d=e
---
apiVersion: v1alpha1
kind: KubeAPIServerConfig
extraArgs:
  v: "2" # loud
`);
  expect(notices).toEqual([]);
});

test.each([
  ['oidc-username-claim: email', 'claim: email\n          prefix: ""'],
  ['oidc-username-prefix: "-"', 'claim: sub\n          prefix: ""'],
  ['oidc-username-prefix: "oidc:"', 'claim: sub\n          prefix: "oidc:"'],
  ['anonymous-auth: true', 'anonymous:\n    enabled: true'],
])('with %s, users keep their names and permissions', (line, expected) => {
  expect(migratedArguments(['oidc-issuer-url: https://a', 'oidc-client-id: b', line]).text).toContain(expected);
});

test.each([
  ['oidc-client-id: b', /^oidc-client-id: not migrated, .* lacks oidc-issuer-url or oidc-client-id/],
  ['authentication-config: /etc/a.yaml', /^authentication-config is not migrated/],
  ['authorization-mode: Node,Webhook', /^authorization-mode: not migrated/],
])('an argument that needs manual migration stays, with a notice: %s', (line, notice) => {
  const { notices, text } = migratedArguments([line]);

  expect(notices).toEqual([expect.stringMatching(notice)]);
  expect(text).toContain(line);
});

test('arguments that restate the defaults are dropped', () => {
  expect(migratedArguments(['anonymous-auth: "false"', 'authorization-mode: Node,RBAC'])).toEqual({
    notices: [expect.stringContaining('anonymous-auth is dropped')],
    text: '',
  });
});
