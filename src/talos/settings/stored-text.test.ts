/** These texts are hashed into records of running clusters. A row may be added, and never changed. */
import { expect, test } from 'vitest';
import { hashedText, shownArgument } from './stored-text.ts';

test.each<[string, unknown, string]>([
  ['machine.kubelet.image', 'kubelet:v1', 'kubelet:v1'],
  ['machine.token', 'abc.def', '(secret)'],
  ['machine.nodeLabels.auth', 'oidc', '(secret)'],
  ['machine.nodeLabels.auth', true, 'true'],
  ['machine.certSANs', ['a', 'b'], '["a","b"]'],
  ['machine.files.permissions', 0o600, '0o600'],
  [
    'machine.files',
    { path: '/var/a', op: 'create', content: 'a\nb\n' },
    '{path: /var/a, op: create, content: (2 lines, not shown)}',
  ],
  ['machine.pods.spec.containers.command', ['sh', { a: 1 }], '[sh, (secret)]'],
  ['machine.env', { A: 'b' }, '(A)'],
  ['cluster.inlineManifests', { name: 'one', contents: 'a' }, 'one'],
  [
    'cluster.extraManifests',
    'https://me:pw@example.com/x/v1.2.3/all.yaml?a',
    'https://example.com/…/v1.2.3/all.yaml?…',
  ],
  ['cluster.apiServer.extraArgs.oidc-username-claim', 'email', 'email'],
  ['cluster.apiServer.extraArgs.token-auth-file', '/etc/tokens', '/etc/tokens'],
])('%s with %j is hashed as %s', (path, value, text) => {
  expect(hashedText(path.split('.'), value)).toBe(text);
});

test.each([
  ['quiet', 'quiet'],
  ['console=ttyS0', 'console=ttyS0'],
  ['my.token=abc', 'my.token=(secret)'],
  ['talos.config=https://a/b?c', 'talos.config=(secret)'],
])('the kernel argument %s is recorded as %s', (argument, text) => {
  expect(shownArgument(argument)).toBe(text);
});
