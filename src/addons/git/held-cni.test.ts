import { expect, test } from 'vitest';
import { loadSound, SOUND, spoiled } from '../../../test/support/cluster-file.ts';
import { findCni, type CniInGit } from './held-cni.ts';

const REPOSITORY = 'gitops: { flux: { repo: "https://git.example/ops", path: clusters/home } }\n';
const GOOD = `securityContext: { capabilities: { ciliumAgent: [NET_ADMIN] } }
cgroup: { autoMount: { enabled: false }, hostRoot: /sys/fs/cgroup }`;

async function found(files: Readonly<Record<string, string>>, cni = 'cilium'): Promise<CniInGit> {
  const cluster = await loadSound(spoiled(['  vip:', `  cni: ${cni}\n  vip:`]) + REPOSITORY);
  return findCni(cluster, new Map(Object.entries(files)));
}

const HELM_REPOSITORY = `
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: cilium }
spec: { url: https://helm.cilium.io }
`;
const release = (values: string, more = ''): string => `
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: cilium, namespace: kube-system }
spec:
  chart: { spec: { chart: cilium, version: 1.19.6, sourceRef: { kind: HelmRepository, name: cilium } } }
  ${more}
  values: { ${values} }
`;
const CHART = { chart: 'cilium', repository: 'https://helm.cilium.io', release: 'cilium', namespace: 'kube-system' };

test('version, repository, release and values are read from a Flux HelmRelease', async () => {
  const files = { 'apps/repo.yaml': HELM_REPOSITORY, 'apps/cilium.yaml': release('cluster: { name: home }') };
  expect(await found(files)).toMatchObject({
    kind: 'held',
    chart: { version: '1.19.6', source: { ...CHART, storage: 'kube-system', values: { cluster: { name: 'home' } } } },
    summary: { place: 'HelmRelease cilium (apps/cilium.yaml)' },
  });
});

test('a chart from an OCIRepository is found, with values from a generated ConfigMap and Flux variables substituted', async () => {
  const files = {
    'apps/cilium/kustomization.yaml':
      'namespace: kube-system\nresources: [release.yaml]\nconfigMapGenerator: [{ name: cilium-values, files: [values.yaml=helm/values.yaml] }]\n',
    'apps/cilium/helm/values.yaml': 'cluster: { name: "${CLUSTER}" }\nreplicas: ${COUNT:=2}\n',
    'apps/cilium/release.yaml': `
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata: { name: cilium }
spec: { url: "oci://ghcr.io/charts/cilium", ref: { tag: 1.20.0 } }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: cilium }
spec:
  chartRef: { kind: OCIRepository, name: cilium }
  valuesFrom: [{ kind: ConfigMap, name: cilium-values }]
  values: { hubble: { enabled: false } }
`,
    'clusters/home/apps.yaml': `
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: { name: apps }
spec: { path: ./apps, postBuild: { substitute: { CLUSTER: home } } }
`,
  };
  expect(await found(files)).toMatchObject({
    kind: 'held',
    chart: {
      version: '1.20.0',
      source: {
        chart: 'oci://ghcr.io/charts/cilium',
        namespace: 'kube-system',
        values: { cluster: { name: 'home' }, replicas: 2, hubble: { enabled: false } },
      },
    },
  });
});

test('the values of an Argo CD Application are merged in order of precedence', async () => {
  const application = `
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: { name: network }
spec:
  destination: { namespace: kube-system }
  sources:
    - repoURL: https://helm.cilium.io
      chart: cilium
      targetRevision: 1.19.6
      helm:
        releaseName: cilium
        valueFiles: [$ops/values/cilium.yaml]
        valuesObject: { a: object, b: object }
        parameters: [{ name: b, value: "true" }, { name: "d.e\\\\.f", value: "1", forceString: true }]
    - { repoURL: "https://git.example/ops", ref: ops }
`;
  const files = { 'apps/cilium.yaml': application, 'values/cilium.yaml': 'a: file\nc: file\n' };
  expect(await found(files)).toMatchObject({
    kind: 'held',
    chart: { source: { ...CHART, values: { a: 'object', b: true, c: 'file', d: { 'e.f': '1' } } } },
  });
});

test('the CNI is found in the helmCharts of a kustomization', async () => {
  const files = {
    'net/kustomization.yaml': `
namespace: kube-system
helmCharts:
  - { name: cilium, repo: "https://helm.cilium.io", version: 1.19.6, releaseName: cilium, valuesFile: values.yaml, valuesInline: { b: 2 } }
`,
    'net/values.yaml': 'a: 1\nb: 1\n',
  };
  expect(await found(files)).toMatchObject({
    kind: 'held',
    chart: { version: '1.19.6', source: { ...CHART, values: { a: 1, b: 2 } } },
  });
});

const OUTER = {
  'infra/cilium/Chart.yaml': `
apiVersion: v2
name: network
version: 0.1.0
dependencies: [{ name: cilium, version: ~1.19.0, repository: "https://helm.cilium.io", condition: cilium.enabled }]
`,
  'infra/cilium/Chart.lock':
    'dependencies: [{ name: cilium, version: 1.19.6, repository: "https://helm.cilium.io" }]\n',
  'infra/cilium/values.yaml': 'global: { a: 1 }\ncilium: { b: chart, c: chart, d: chart }\n',
  'infra/cilium/home.yaml': 'cilium: { c: file, d: file }\n',
};
const FROM_OUTER = {
  kind: 'held',
  chart: { version: '1.19.6', source: { ...CHART, values: { b: 'chart', c: 'file', d: 'object', global: { a: 1 } } } },
};
const application = (name: string, path: string): string => `
  metadata: { name: ${name} }
  spec:
    destination: { namespace: kube-system }
    source:
      repoURL: https://git.example/ops
      path: ${path}
      helm: { valueFiles: [values.yaml, home.yaml], valuesObject: { cilium: { d: object } } }
`;

test.each([
  [
    'an Application',
    `apiVersion: argoproj.io/v1alpha1\nkind: Application${application('cilium', 'infra/cilium').replaceAll('\n  ', '\n')}`,
  ],
  [
    'an ApplicationSet over folders',
    `apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: { name: infra }
spec:
  generators: [{ git: { repoURL: "https://git.example/ops", directories: [{ path: infra/* }] } }]
  template:${application('"{{path.basename}}"', '"{{path}}"').replaceAll('\n  ', '\n    ')}`,
  ],
  [
    'a HelmRelease',
    `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: cilium, namespace: kube-system }
spec:
  chart: { spec: { chart: ./infra/cilium, sourceRef: { kind: GitRepository, name: ops } } }
  values: { cilium: { c: file, d: object } }
`,
  ],
])('a wrapper chart is found through %s, and the CNI gets the values under its name', async (_, text) => {
  expect(await found({ ...OUTER, 'apps/cilium.yaml': text })).toMatchObject(FROM_OUTER);
});

test('a CNI that its wrapper chart disables is ignored, and a wrapper that nothing installs is reported', async () => {
  const text = `apiVersion: argoproj.io/v1alpha1\nkind: Application${application('cilium', 'infra/cilium').replaceAll('\n  ', '\n')}`;
  const off = { 'infra/cilium/values.yaml': 'cilium: { enabled: false }\n' };
  expect(await found({ ...OUTER, ...off, 'apps/cilium.yaml': text })).toEqual({ kind: 'none' });
  expect(await found(OUTER)).toEqual({
    kind: 'unclear',
    why: 'infra/cilium/Chart.yaml depends on cilium, and no Application or HelmRelease there installs it',
  });
});

test('differences from the cluster file and missing Talos settings are listed without their values', async () => {
  const files = { 'repo.yaml': HELM_REPOSITORY, 'cilium.yaml': release('hubble: { enabled: false }') };
  const cni = '{ cilium: { version: "1.20.0", values: { hubble: { enabled: true } } } }';
  expect(await found(files, cni)).toMatchObject({
    summary: {
      version: '1.19.6',
      differences: ['version: 1.19.6 in Git, 1.20.0 in the cluster file', 'the value `hubble.enabled`'],
      missing: [expect.stringContaining('SYS_MODULE'), expect.anything(), expect.anything()],
    },
  });

  const good = `{ ${GOOD.replace('\n', ', ')} }`.slice(1, -1);
  expect(await found({ 'repo.yaml': HELM_REPOSITORY, 'cilium.yaml': release(good) })).toMatchObject({
    summary: { differences: [], missing: [] },
  });
});

test('if a repository serves several clusters, the chart that is reachable from `path` is used', async () => {
  const of = (cluster: string): string => release(`cluster: { name: ${cluster} }`);
  const lead = (cluster: string): string =>
    `apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: { name: a }\nspec: { path: ./apps/${cluster} }\n`;
  const files = {
    'repo.yaml': HELM_REPOSITORY,
    'apps/home/cilium.yaml': of('home'),
    'apps/office/cilium.yaml': of('office'),
  };
  expect(await found(files)).toMatchObject({ kind: 'unclear', why: expect.stringContaining('several') });

  const led = { ...files, 'clusters/home/a.yaml': lead('home'), 'clusters/office/a.yaml': lead('office') };
  expect(await found(led)).toMatchObject({ kind: 'held', chart: { file: 'apps/home/cilium.yaml' } });
});

test('a value that is not in Git comes from the cluster file, or is reported as unknown', async () => {
  const build =
    'apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: { name: a }\nspec: { path: ., postBuild: { substituteFrom: [{ kind: Secret, name: s }] } }\n';
  const files = { 'a.yaml': build, 'repo.yaml': HELM_REPOSITORY, 'cilium.yaml': release('k8sServiceHost: "${VIP}"') };
  expect(await found(files)).toMatchObject({ kind: 'unclear', why: expect.stringContaining('`k8sServiceHost`') });
  expect(await found(files, '{ cilium: { values: { k8sServiceHost: localhost } } }')).toMatchObject({
    kind: 'held',
    chart: { source: { values: { k8sServiceHost: 'localhost' } } },
  });

  const secret = release('a: 1', 'valuesFrom: [{ kind: Secret, name: v }]');
  expect(await found({ 'repo.yaml': HELM_REPOSITORY, 'cilium.yaml': secret })).toMatchObject({
    kind: 'unclear',
    why: expect.stringContaining('the Secret v'),
  });
});

test('nothing is found if the repository or the cluster file has no CNI', async () => {
  expect(await found({ 'a.yaml': 'kind: ConfigMap\n', 'broken.yaml': 'helmCharts: [{{ x }}' })).toEqual({
    kind: 'none',
  });
  expect(findCni(await loadSound(SOUND), new Map([['cilium.yaml', release('a: 1')]]))).toEqual({ kind: 'none' });
});

test.each([
  ['a source that is not in Git', release('')],
  ['a chart in another repository', release('').replace('HelmRepository', 'GitRepository')],
  ['a HelmChart', release('').replace(/chart: .*/, 'chartRef: { kind: HelmChart, name: a }')],
  ['a future kind of chart', release('').replace(/chart: .*/, 'chart: { kind: Future, spec: {} }')],
  ['a ResourceSet', 'kind: ResourceSet\nspec: { resources: [{ kind: HelmRelease, metadata: { name: cilium } }] }'],
  [
    'an Application without a source',
    'apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: { name: cilium }',
  ],
])('a CNI from %s does not count as absent', async (_, text) => {
  expect(await found({ 'clusters/home/net.yaml': text })).toEqual({
    kind: 'unclear',
    why: expect.stringContaining('clusters/home/net.yaml: Ichor cannot tell which chart'),
  });
});
