import { expect, test } from 'vitest';
import { load, SOUND } from '../../../test/support/cluster-file.ts';
import type { GitReference } from '../recipe.ts';
import { findNamedChart } from './named-chart.ts';
import { readRepositoryCharts } from './repository-charts.ts';

const SECRET = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'given' }, data: { 'values.yaml': btoa('a: 1') } };

function release(namespace: string, ref: string, more = ''): Record<string, string> {
  const metadata = `metadata: { name: dns, namespace: ${namespace} }`;
  return {
    [`${namespace}/source.yaml`]: `{ apiVersion: source.toolkit.fluxcd.io/v1, kind: OCIRepository, ${metadata}, spec: { url: "oci://a/coredns", ref: { ${ref} } } }`,
    [`${namespace}/release.yaml`]: `{ apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, ${metadata}, spec: { chartRef: { kind: OCIRepository, name: dns }, ${more} } }`,
  };
}

function application(source: string, url = 'https://a'): Record<string, string> {
  return {
    'app.yaml': `{ apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: { name: dns }, spec: { source: { repoURL: "${url}", ${source} } } }`,
    'charts/own/Chart.yaml': 'name: own',
  };
}

function find(files: Record<string, string>, keys: Partial<GitReference> & { helmfile?: string } = {}) {
  return findNamedChart({ name: 'dns', ...keys }, readRepositoryCharts(new Map(Object.entries(files)), [SECRET]));
}

const TWO = { ...release('one', 'tag: 1.0.0'), ...release('two', 'tag: 2.0.0') };
const fromSecret = (name: string) => release('one', 'tag: 1.0.0', `valuesFrom: [{ kind: Secret, name: ${name} }]`);

test.each([
  ['one of two namesakes, with its own source', TWO, { namespace: 'two' }, { version: '2.0.0' }],
  ['values in a Secret of the chain', fromSecret('given'), {}, { source: { values: { a: 1 } } }],
  [
    'values that stand in for another Secret',
    fromSecret('other'),
    { values: { a: 2 } },
    { source: { values: { a: 2 } } },
  ],
  ['an Application', application('chart: coredns, targetRevision: 3.0.0'), {}, { version: '3.0.0' }],
  [
    "an Application in Argo CD's form for OCI",
    application('path: ., targetRevision: 3.0.0', 'oci://a/charts/coredns'),
    {},
    { version: '3.0.0', source: { chart: 'oci://a/charts/coredns' } },
  ],
  [
    'the whole chart in an OCI URL, whatever `chart` says',
    application('chart: coredns', 'oci://a/charts/coredns/'),
    {},
    { source: { chart: 'oci://a/charts/coredns' } },
  ],
  [
    'a chart in a registry without a scheme',
    application('chart: coredns', 'a/charts'),
    {},
    { source: { chart: 'oci://a/charts/coredns' } },
  ],
  [
    'a chart in the repository',
    application('path: charts/own'),
    {},
    { isFolder: true, source: { chart: 'charts/own' } },
  ],
])('a name finds %s', (_, files, keys, expected) => {
  expect(find(files, keys)).toMatchObject(expected);
});

test.each([
  ['several charts for dns', TWO],
  ['needs the Secret other', fromSecret('other')],
  ['needs the version of its digest', release('one', 'digest: "sha256:ab"')],
  ['needs the directory sub of its OCI artifact', application('path: sub', 'oci://a/all')],
])('a name is refused: %s', (why, files) => {
  expect(() => find(files)).toThrow(why);
});

test('an alias may be a key, as in Go, and stays text within a block', () => {
  const files = release('one', 'tag: 1.0.0');
  files['one/release.yaml'] = `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: &app dns, namespace: one }
spec:
  chartRef: { kind: OCIRepository, name: *app }
  values:
    *app:
      *app: |
        *app: text
    flow: { *app: "*app: text" }
`;

  expect(find(files).source.values).toEqual({ dns: { dns: '*app: text\n' }, flow: { dns: '*app: text' } });
});

test.each([
  'dependsOn: [{ kind: HelmRelease, name: dns }]',
  'resources: [{ kind: HelmRelease, metadata: { name: web }, spec: { dependsOn: [{ name: dns }] } }]',
  'resourcesTemplate: "kind: HelmRelease\\nspec:\\n  dependsOn:\\n  - name: dns\\n"',
])('a ResourceSet with %s is not blamed for a wrong namespace', (spec) => {
  const files = { ...release('one', 'tag: 1.0.0'), 'set.yaml': `kind: ResourceSet # after dns\nspec: { ${spec} }` };

  expect(() => find(files, { namespace: 'two' })).toThrow('Git has dns in the namespace one, not in two');
});

test.each([
  ['a name', fromSecret('other'), {}, 'write the item as `{ name: dns, values: {} }`'],
  [
    'a helmfile',
    fromSecret('other'),
    { helmfile: 'helmfile.yaml', namespace: 'one' },
    'add the item `{ name: dns, namespace: one, values: {} }` after the item of helmfile.yaml',
  ],
  ['a name in two namespaces', TWO, {}, '`{ name: dns, namespace: NAMESPACE }`, or set `path`'],
])('the hint fits an item that is %s', (_, files, keys, hint) => {
  expect(() => find(files, keys)).toThrow(expect.objectContaining({ hint: expect.stringContaining(hint) }));
});

function sync(source: string, path: string, more = ''): string {
  return `{ apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: { name: apps, namespace: one }, spec: { sourceRef: { ${source} }, path: ${path}, ${more} } }`;
}

function findIn(path: string, files: Record<string, string>) {
  return findNamedChart({ name: 'dns' }, readRepositoryCharts(new Map(Object.entries(files)), [], { path }));
}

function withReplacedKey(use: string) {
  return findIn('cluster', {
    ...release('one', 'tag: 1.0.0', use),
    'cluster/kustomization.yaml': `resources: [apps.yaml, settings.yaml]
replacements:
  - source: { kind: ConfigMap, name: settings, fieldPath: data.ZONE, options: { delimiter: ".", index: 0 } }
    targets: [{ select: { kind: ConfigMap }, fieldPaths: [data.SITE, data.values\\.yaml.site] }]`,
    'cluster/settings.yaml':
      '{ apiVersion: v1, kind: ConfigMap, metadata: { name: settings, namespace: one }, data: { ZONE: home.lan, SITE: old, values.yaml: "site: old" } }',
    'cluster/apps.yaml': sync(
      'kind: GitRepository, name: flux-system',
      './one',
      'postBuild: { substituteFrom: [{ kind: ConfigMap, name: settings }] }',
    ),
  });
}

test('a replacement that Ichor cannot apply matters only for the keys that it writes', () => {
  expect(withReplacedKey('values: { zone: "${ZONE}" }').source.values).toEqual({ zone: 'home.lan' });
  expect(() => withReplacedKey('values: { site: "${SITE:=none}" }')).toThrow('needs the variable SITE');
  expect(() => withReplacedKey('valuesFrom: [{ kind: ConfigMap, name: settings, optional: true }]')).toThrow(
    'needs the result of a replacement',
  );
});

function clusterWithArtifact(name: string, overlay: string, copy: string, path: string): Record<string, string> {
  return {
    [`clusters/${name}/apps.yaml`]: sync('kind: ExternalArtifact, name: apps', path),
    [`clusters/${name}/artifacts.yaml`]: `apiVersion: source.extensions.fluxcd.io/v1beta1
kind: ArtifactGenerator
metadata: { name: artifacts }
spec: { artifacts: [{ name: apps, copy: [{ from: "@repo/one/**", to: "@artifact/one/" }, ${copy}] }] }`,
    [`apps/${overlay}/kustomization.yaml`]: `resources: [../../one/source.yaml, ../../one/release.yaml]
patches: [{ target: { kind: HelmRelease }, patch: '[{ "op": "add", "path": "/spec/values", "value": { "site": "${name}" } }]' }]`,
  };
}

test.each([
  ['the content of a folder', '-apps', '{ from: "@repo/apps/DIR/**", to: "@artifact/own/" }', './own'],
  ['a folder', '-apps', '{ from: "@repo/apps/DIR/", to: "@artifact/" }', './DIR'],
  ["files of a folder with the cluster's name", '', '{ from: "@repo/apps/DIR/*.yaml", to: "@artifact/own/" }', './own'],
])('each of two clusters gets its own chart through an artifact that copies %s', (_, suffix, copy, path) => {
  const names = ['live', 'staging'];
  const clusters = names.map((name) => {
    const overlay = `${name}${suffix}`;
    return clusterWithArtifact(name, overlay, copy.replace('DIR', overlay), path.replace('DIR', overlay));
  });
  const files = Object.assign(release('one', 'tag: 1.0.0'), ...clusters);

  for (const name of names) expect(findIn(`clusters/${name}`, files).source.values).toEqual({ site: name });
});

test('a key beside `helmfile` is not suggested as its own correction', async () => {
  const { findings } = await load(`${SOUND}bootstrap: { releases: [{ helmfile: helmfile.yaml, values: {} }] }\n`);

  expect(findings.find(({ rule }) => rule === 'unknown-key')?.hint).toContain('cannot be combined');
});
