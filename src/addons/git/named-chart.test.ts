import { expect, test } from 'vitest';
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

function find(files: Record<string, string>, keys: Partial<GitReference> = {}) {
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
  ['needs the folder sub of its OCI artifact', application('path: sub', 'oci://a/all')],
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
