/** One change of the repository that `init` writes for each finding, and the nearest forms that work. */
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { loadSound, SOUND } from '../../support/cluster-file.ts';
import { APP_SECRET_FILE, manifestFiles } from '../../../src/app/first-repository/manifests.ts';
import { simulatedAddons } from '../../../src/app/runs/addon-sources.ts';
import { generateIdentity } from '../../../src/secrets/age.ts';
import { checkRepository } from '../../../src/lifecycle/add-ons/index.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { renderTemplate } from '../../../src/spec/template.ts';
import { readCheckout } from '../../../src/addons/git/repository.ts';

type Files = Readonly<Record<string, string>>;

const { signal } = new AbortController();
const AGE = await generateIdentity();
const APPS = 'kubernetes/apps';
const FLUX = 'flux: { repo: "https://git.example/ops", path: kubernetes/flux, checkout: ., ageKey: { env: AGE } }';
const secretFor = (recipient: string, more = {}): string =>
  stringify({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, sops: { age: [{ recipient }], ...more } });
const WRITTEN: Files = {
  ...manifestFiles({ cluster: 'home', prefix: '', pool: undefined }),
  [APP_SECRET_FILE]: secretFor(AGE.recipient),
};

function sync(name: string, spec: object): Files {
  const copy = parse(WRITTEN[`${APPS}/hello.yaml`]?.replaceAll('hello', name) ?? '');
  return { [`${APPS}/${name}.yaml`]: stringify({ ...copy, spec: { ...copy.spec, ...spec } }) };
}

/** Adds the application `two`, with these files in its folder. */
function app(files: Files, spec: object = {}): Files {
  return {
    [`${APPS}/kustomization.yaml`]: 'resources: [hello.yaml, two.yaml]',
    ...sync('two', spec),
    ...Object.fromEntries(Object.entries(files).map(([name, text]) => [`${APPS}/two/${name}`, text])),
  };
}

async function check(changes: Files, gitops = FLUX, cluster = SOUND) {
  const all = { ...WRITTEN, ...changes };
  const files = Object.assign(new Map(Object.entries(all)), { paths: Object.keys(all) });
  const sources = { ...simulatedAddons, readRepository: async () => files, secret: async () => AGE.identity };
  const findings = await checkRepository(await loadSound(`${cluster}gitops: { ${gitops} }\n`), sources, signal);

  return findings.map(
    ({ severity, rule, where, message }) => `${severity} ${rule} ${where?.file}:${where?.line} ${message}`,
  );
}

const BROKEN = { 'a.yaml': 'apiVersion: apps/v1\nkind: Deployment\n metadata: {}\n' };
const PLAIN = { 'a.yaml': 'kind: Service\nmetadata: { name: a }\n' };
const LOCKED = { 'a.yaml': secretFor('age1other') };
const SERVICE = PLAIN['a.yaml'];
const BY_FLAG = { decryption: { provider: 'sops' } };
const flag = (name: string): Files => ({
  'kubernetes/apps/two/flag.yaml': `kind: Pod\nmetadata: { name: a }\nargs: [--sops-age-secret=${name}]`,
});
const listing = (text: string): Files => ({ 'kustomization.yaml': text });
const ISSUER = 'apiVersion: cert-manager.io/v1\nkind: ClusterIssuer\nmetadata: { name: own }\n';
const RELEASE = `apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: { name: certs }
spec: { chart: { kind: OCIRepository, spec: { url: "oci://a/cert-manager" } } }`;
const OPERATOR = { 'release.yaml': RELEASE, 'issuer.yaml': ISSUER };

test.each<[RegExp, Files]>([
  [/^warning git-file-unreadable \S+two.a.yaml:3 Flux cannot build the Kustomization two/, app(BROKEN)],
  [/^warning git-file-unreadable \S+kustomization.yaml:2/, app(listing('resources:\n\t- gone.yaml\n'))],
  [/^notice git-file-unreadable/, { ...app(BROKEN), '.sourceignore': 'a.yaml' }],
  [/^notice git-file-unreadable/, app({ 'a.yaml': 'kind: Pod\nspec:\n  text: "only Go\nreads this"\n' })],
  [/^warning git-path-missing \S+:2 .*two.gone$/, app(listing('resources:\n  - gone\n'))],
  [/^warning git-path-missing .*b.kustomization.yaml$/, app({ ...listing('resources: [b]'), 'b/a.yaml': '' })],
  [/^warning git-path-missing .*gone.html$/, app(listing('configMapGenerator: [{ name: a, files: [a=gone.html] }]'))],
  [/^warning git-path-missing .*gone.yaml$/, app(listing('patches: [{ path: gone.yaml }]'))],
  [/^warning git-path-missing \S+two.yaml.*apps.gone$/, app(PLAIN, { components: ['../gone'] })],
  [/^warning git-path-missing .*the Kustomization two syncs/, app({})],
  [/^warning git-cycle .*two.b/, app({ ...listing('resources: [b]'), 'b/kustomization.yaml': 'resources: [..]' })],
  [
    /^warning git-cycle .*hello → two → hello/,
    { ...app(PLAIN, { dependsOn: [{ name: 'hello' }] }), ...sync('hello', { dependsOn: [{ name: 'two' }] }) },
  ],
  [/^warning git-secret-locked \S+two.a.yaml.*cannot decrypt this file$/, app(LOCKED)],
  [/^warning git-secret-locked .*cannot decrypt/, { ...app(LOCKED, BY_FLAG), ...flag('sops-age') }],
  [/^warning git-secret-locked .*hello has no `decryption`/, sync('hello', { decryption: undefined })],
  [/^notice git-operator-with-objects \S+issuer.yaml:1 .*ClusterIssuer own and cert-manager/, app(OPERATOR)],
  [
    /^warning git-object-identity \S+a.yaml:5 .*Pod has no `metadata.name`/,
    app({ 'a.yaml': `${SERVICE}---\n# b\nkind: Pod\n` }),
  ],
  [/^warning git-object-identity .*Job has no/, app({ 'a.yaml': 'kind: Job\nmetadata: { generateName: a- }' })],
  [/^warning git-object-identity .*ConfigMap has no/, app({ 'a.yaml': 'kind: ConfigMap\nmetadata:\nname: a' })],
  [/^warning git-object-identity .*Pod has no/, app({ 'a.yaml': 'kind: List\nitems: [{ kind: Pod }]' })],
  [/^warning git-object-identity .*no `kind`/, app({ 'a.yaml': SERVICE.replace('kind', 'Kind') })],
  [
    /^warning git-object-identity .*no `kind`/,
    app({ 'values.yaml': 'replicas: 1', ...listing('resources: [values.yaml]') }),
  ],
  [/^warning git-object-identity .*not an object/, app({ 'a.yaml': 'some words' })],
  [
    /^warning git-object-identity \S+b.yaml:1 .*Service a is defined in \S+a.yaml:1/,
    app({ ...PLAIN, 'b.yaml': SERVICE }),
  ],
  [/^warning git-object-identity .*included twice/, app({ ...PLAIN, ...listing('resources: [a.yaml, ./a.yaml]') })],
  [
    /^warning git-object-identity .*is defined in/,
    app({
      ...PLAIN,
      ...listing('resources: [a.yaml, b]'),
      'b/a.yaml': SERVICE,
      'b/kustomization.yaml': 'resources: [a.yaml]',
    }),
  ],
])('the check reports %s', async (finding, changes) => {
  expect(await check(changes)).toEqual([expect.stringMatching(finding)]);
});

test.each<[string, Files]>([
  ['what `init` writes', {}],
  ['one Kustomization for all applications', { [`${APPS}/kustomization.yaml`]: 'resources: [hello]' }],
  ['a broken file that nothing lists', app({ ...BROKEN, ...listing('resources: []') })],
  ['a template as data', app({ ...BROKEN, ...listing('configMapGenerator: [{ name: a, files: [a.yaml] }]') })],
  ['empty documents', app({ 'a.yaml': `---\n# none\n---\n{}\n---\n${SERVICE}---\nkind: List\nitems: []` })],
  ['a rule of SOPS beside the manifests', app({ ...PLAIN, '.sops.yaml': 'creation_rules: []' })],
  [
    'a patch without a name',
    app({
      ...PLAIN,
      'b.yaml': '- { op: remove, path: /a }',
      ...listing('resources: [a.yaml]\npatches: [{ path: b.yaml, target: { kind: Service } }]'),
    }),
  ],
  ['namesakes in two namespaces', app({ ...PLAIN, 'b.yaml': SERVICE.replace('a }', 'a, namespace: b }') })],
  [
    'namesakes that an overlay renames',
    app({
      ...PLAIN,
      ...listing('resources: [a.yaml, b]'),
      'b/a.yaml': SERVICE,
      'b/kustomization.yaml': 'namePrefix: b\nresources: [a.yaml]',
    }),
  ],
  ['a suspended Kustomization', app(BROKEN, { suspend: true })],
  ['a path in another repository', app({}, { sourceRef: { kind: 'GitRepository', name: 'other' } })],
  ['a namesake of that path', app(BROKEN, { sourceRef: { kind: 'GitRepository', name: 'other' } })],
  ['a path in an artifact', app({}, { sourceRef: { kind: 'OCIRepository', name: 'flux-system' } })],
  ['a path with a variable', app({}, { path: './${CLUSTER}/two' })],
  ['a folder without manifests', app({ '.gitkeep': '' })],
  ['a path behind a link', app({ ...listing('resources: [link/a.yaml]'), link: '' })],
  ['remote bases', app(listing('resources: [git.example/a/b, "https://git.example/a.yaml"]'))],
  ['an optional component', app(PLAIN, { components: ['../gone'], ignoreMissingComponents: true })],
  ['a dependency', app(PLAIN, { dependsOn: [{ name: 'hello' }, { name: 'two', namespace: 'other' }] })],
  ['a Secret that PGP opens too', app({ 'a.yaml': secretFor('age1other', { pgp: [{ fp: 'A' }] }) })],
  ['a Secret for a key that Ichor does not have', { ...app(LOCKED, BY_FLAG), ...flag('other') }],
  ['an operator apart from its object', { ...app({ 'a.yaml': RELEASE }), [`${APPS}/hello/service.yaml`]: ISSUER }],
  ['an operator that a helmfile installs first', { ...app(OPERATOR), 'helmfile.yaml': 'releases: [cert-manager]' }],
  [
    'an operator beside its CRDs',
    app({ ...OPERATOR, 'b.yaml': 'kind: CustomResourceDefinition\nmetadata: { name: cert-manager.io }' }),
  ],
])('the check is silent about %s', async (_, changes) => {
  expect(await check(changes)).toEqual([]);
});

test.each([
  [/^warning git-path-missing .*no directory kubernetes.flx/, FLUX.replace('/flux', '/flx')],
  [/^notice git-key-missing .*sops-age/, FLUX.replace(', ageKey: { env: AGE }', '')],
  [/^notice git-file-unreadable argo.a.yaml:3/, 'argocd: { repo: "https://git.example/ops", path: argo, checkout: . }'],
])('other settings of `gitops` give %s', async (finding, gitops) => {
  const ofArgoCd = { 'argo/a.yaml': BROKEN['a.yaml'], 'argo/unread/a.yaml': BROKEN['a.yaml'] };

  expect(await check(ofArgoCd, gitops)).toEqual([expect.stringMatching(finding)]);
});

test("a rehearsal accepts the name of the owner's network card, and ends with what it cannot rule out", async () => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  cpSync('examples/home-ops', folder.path(), { recursive: true });
  appendFileSync(folder.path(APPS, 'kube-system/cilium/helmrelease.yaml'), '    devices: enp+\n');
  writeFileSync(folder.path(APPS, 'default/a.yaml'), BROKEN['a.yaml']);
  const file = folder.path('cluster.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace(', bootstrap/sops-age.sops.yaml', ''));

  const { code, stdout, stderr } = await folder.run(['rehearse', '--speed', '200']);

  expect(code, stderr).toBe(0);
  expect(stdout + stderr).not.toContain('sync is healthy');
  expect(stderr).toMatch(/cannot rule these out:[^]*the Secret sops-age[^]*default\/a\.yaml:3/);
}, 300_000);

const HTTPS: Files = {
  ...Object.fromEntries(await readCheckout('examples/https')),
  [`${APPS}/kustomization.yaml`]:
    'resources: [hello.yaml, traefik.yaml, cert-manager.yaml, issuers.yaml, journal.yaml]',
};

test.each(['flannel', 'cilium', 'calico'] as const)('examples/https fits what `init` writes with %s', async (cni) => {
  expect(await check(HTTPS, FLUX, renderTemplate({ name: 'home', controlPlanes: 3, workers: 1, cni }))).toEqual([]);
});

const NO_PROXY = '  kubeProxy: false\n';
const cilium = (values: string): string => `  cni: { cilium: { values: { ${values} } } }`;
const release = (name: string, values: string): string =>
  `${RELEASE.replaceAll(/certs|cert-manager(?=")/g, name).slice(0, -1)}, values: { ${values} } }`;
const pod = (spec: string): Files =>
  app({ 'a.yaml': `kind: Pod\nmetadata: { name: a }\nspec: { ${spec}, containers: [{ ports: [{ hostPort: 53 }] }] }` });

test.each<[string, string, Files, RegExp?]>([
  [
    'beside kube-proxy',
    cilium(''),
    HTTPS,
    /^warning \S+ \S+daemonset.yaml:34 host ports 80 and 443 of the DaemonSet traefik do not answer: /,
  ],
  ['with portmap', cilium('cni: { chainingMode: portmap }'), HTTPS],
  ['without kube-proxy', NO_PROXY + cilium(''), HTTPS, /^notice .* do not answer at the VIP/],
  [
    'of a registry mirror',
    NO_PROXY + cilium(''),
    app({ 'a.yaml': release('mirror', 'hostPort: 29999, tolerations: [{ operator: Exists }]') }),
  ],
  ['with the subnet', NO_PROXY + cilium('nodePort: { addresses: [10.0.0.0/8] }'), HTTPS],
  ['with another subnet', NO_PROXY + cilium('nodePort: { addresses: 192.0.2.0/24 }'), HTTPS, /only within `nodePort/],
  ['of a pod on the host network', cilium(''), pod('hostNetwork: true')],
  ['of a pod on workers', NO_PROXY + cilium(''), pod('hostNetwork: false')],
  [
    'of a chart',
    cilium(''),
    app({ 'a.yaml': release('web', 'hostPort: { enabled: true }') }),
    /host ports of the release web/,
  ],
  ['that a chart has off', cilium(''), app({ 'a.yaml': release('web', 'hostPort: { enabled: false }') })],
  [
    'by the values in Git',
    cilium(''),
    { ...pod('a: 1'), ...app({ 'b.yaml': release('cilium', 'cni: { chainingMode: portmap }') }) },
  ],
  [
    'of a Cilium that only Git has',
    '  cni: none',
    { ...pod('a: 1'), ...app({ 'b.yaml': release('cilium', '') }) },
    /host port 53 of the Pod a does not/,
  ],
])('host ports with Cilium %s', async (_, network, files, finding) => {
  const found = await check(files, FLUX, SOUND.replace('  vip:', `${network}\n  vip:`));

  expect(found).toEqual(finding === undefined ? [] : [expect.stringMatching(finding)]);
});

test('a large file is read only if something deploys it', async () => {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const large = `${'#\n'.repeat(200_000)}kind: Pod\n`;
  const all = { ...WRITTEN, ...app({ 'a.yaml': large }), 'data/dump.json': large, 'data/dump.yaml': large };

  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(folder.path(path)), { recursive: true });
    writeFileSync(folder.path(path), text);
  }

  const files = await readCheckout(folder.path());
  const sources = { ...simulatedAddons, readRepository: async () => files, secret: async () => AGE.identity };

  const findings = await checkRepository(await loadSound(`${SOUND}gitops: { ${FLUX} }\n`), sources, signal);

  expect(findings).toMatchObject([{ rule: 'git-object-identity', where: { line: 200_001 } }]);
  expect([...files.keys()].filter((file) => file.startsWith('data/'))).toEqual([]);
});
