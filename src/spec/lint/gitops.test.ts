import { expect, test } from 'vitest';
import { load, spoiled } from '../../../test/support/cluster-file.ts';
import { lint, lintWith, rules } from '../../../test/support/linted.ts';

test('two GitOps tools are refused', async () => {
  expect(rules(await lintWith('gitops: { argocd: {}, flux: {} }\n'))).toEqual(['error gitops-tools']);
  expect(await lintWith('gitops: { argocd: {} }\n')).toEqual([]);
});

test('Argo CD chart values are rejected if `manifests` replaces the chart', async () => {
  const both = 'gitops: { argocd: { manifests: [https://a.lan/argocd.yaml], values: { a: 1 } } }\n';
  expect(rules(await lintWith(both))).toEqual(['error gitops-values']);
});

test('with Flux, a CNI installed from manifests is a warning, but a CNI installed from a chart is not', async () => {
  const gitops = 'gitops: { flux: { repo: https://git.lan/ops } }\nnetwork:';
  const found = async (cni: string) => rules(await lint(['network:', `${gitops}\n  cni: ${cni}`]));

  expect(await found('{ manifests: [https://a.lan/cilium.yaml] }')).toEqual(['warning flux-removes-cni']);
  expect(await found('cilium')).toEqual([]);
});

test.each([
  ['{}', ['error flux-version']],
  ['{ version: "2.6.4" }', []],
  ['{ manifests: [https://a.lan/flux.yaml] }', []],
])('on an older Kubernetes, Flux needs an explicit version or manifests: %s', async (flux, expected) => {
  const found = await lint(['v1.36.3', 'v1.32.1'], ['network:', `gitops: { flux: ${flux} }\nnetwork:`]);
  expect(rules(found)).toEqual(expected);
});

test.each([
  ['v1.32.1', '2.7.5'],
  ['v1.31.4', '2.6.4'],
])('the hint for Kubernetes %s names Flux %s', async (kubernetes, flux) => {
  const found = await lint(['v1.36.3', kubernetes], ['network:', 'gitops: { flux: {} }\nnetwork:']);
  expect(found.find(({ rule }) => rule === 'flux-version')?.hint).toContain(`version: "${flux}"`);
});

const KEY = 'sshKey: { env: K }';
const TOKEN = 'password: { env: T }';
const HOSTS = 'knownHosts: "git.lan ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"';

test.each([
  ['flux', 'git@git.lan:me/ops.git', `${KEY}, ${HOSTS}`, 'error flux-repository', 'ssh://git@git.lan/me/ops.git'],
  ['flux', 'git.lan/ops', '', 'error flux-repository', 'https://HOST/PATH'],
  ['flux', 'ssh://git@github.com/me/ops', KEY, 'error flux-credentials', 'ssh-keyscan'],
  ['flux', 'ssh://git@git.lan/ops', HOSTS, 'error flux-credentials', 'sshKey'],
  ['flux', 'https://git.lan/ops', TOKEN, 'error flux-credentials', 'username'],
  ['flux', 'https://git.lan/ops', KEY, 'warning flux-credentials', 'ssh://'],
  ['argocd', 'git@git.lan:me/ops.git', KEY, 'warning argocd-known-hosts', 'ssh-keyscan'],
  ['argocd', 'ssh://git@git.lan:2222/ops', KEY, 'warning argocd-known-hosts', 'ssh-keyscan'],
  ['flux', 'https://github.com/me/ops?tab=readme', '', 'warning gitops-address', 'cloning'],
  ['argocd', 'http://localhost:3000/me/ops', '', 'notice gitops-address', 'nodes reach'],
  ['flux', 'ssh://git@git.lan:2222/ops', `${KEY}, ${HOSTS}`, 'warning gitops-address', 'ssh-keyscan -p 2222 git.lan'],
  ['argocd', 'git@git.lan:ops', `${KEY}, knownHosts: "git.lan ssh-rsa AAAA"`, 'notice gitops-address', 'ssh-keyscan'],
  ['flux', `https://${'0a'.repeat(20)}@git.lan/ops`, '', 'warning secret-as-text', 'replace the token'],
  ['flux', 'https://git.lan/ops', `username: ${'0a'.repeat(20)}, ${TOKEN}`, 'warning secret-as-text', 'reference'],
])('%s cannot use %s with {%s}', async (...[tool, repo, credentials, rule, hint]) => {
  const found = await lintWith(`gitops: { ${tool}: { repo: "${repo}", credentials: { ${credentials} } } }\n`);

  expect(rules(found)).toEqual([rule]);
  expect(found[0]?.hint).toContain(hint);
});

test.each([
  ['flux', 'ssh://git@git.lan/ops', `${KEY}, ${HOSTS}, ${TOKEN}`],
  ['flux', 'https://git.lan/ops', `username: me, ${TOKEN}`],
  ['flux', 'https://me@git.lan/ops', TOKEN],
  ['argocd', 'https://git.lan/ops', TOKEN],
  ['argocd', 'git@github.com:me/ops.git', KEY],
  ['argocd', 'git@git.lan:me/ops.git', `${KEY}, ${HOSTS}`],
])('%s can use %s with {%s}', async (tool, repo, credentials) => {
  expect(await lintWith(`gitops: { ${tool}: { repo: "${repo}", credentials: { ${credentials} } } }\n`)).toEqual([]);
});

test('`knownHosts` with Argo CD `manifests` is a warning, because it has no effect on them', async () => {
  const argocd = `repo: "git@git.lan:ops", manifests: [https://a.lan/a.yaml], credentials: { ${KEY}, ${HOSTS} }`;
  expect(rules(await lintWith(`gitops: { argocd: { ${argocd} } }\n`))).toEqual(['warning argocd-known-hosts']);
});

test.each([
  ['2.10.1', 'v1.34.1', true],
  ['2.11.0', 'v1.34.1', true],
  ['2.10.1', 'v1.35.1', false],
  ['2.9.6', 'v1.34.1', false],
])('Flux %s on Kubernetes %s is unsupported: %s', async (flux, kubernetes, isReported) => {
  const found = await lint(['v1.36.3', kubernetes], ['network:', `gitops: { flux: { version: ${flux} } }\nnetwork:`]);
  expect(rules(found).includes('notice flux-unsupported')).toBe(isReported);
});

test.each([
  ['argo-cd', true],
  ['a'.repeat(53), true],
  ['a'.repeat(54), false],
  ['9argo', false],
  ['Argo_CD', false],
  ['argo-', false],
])("Argo CD's release may be called %s: %s", async (name, isValid) => {
  const { findings } = await load(spoiled(['nodes:', `gitops: { argocd: { release: ${name} } }\nnodes:`]));

  const errors = findings.filter(({ severity }) => severity === 'error').map(({ message }) => message);
  expect(errors).toEqual(isValid ? [] : [expect.stringContaining('at most 53 characters')]);
});
