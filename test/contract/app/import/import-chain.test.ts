/** `import cluster` proposes a chain that leaves the cluster alone, and from which it can be rebuilt. */
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { rehearseChain } from '../../../../src/app/import/chain/check.ts';
import type { Clone } from '../../../../src/app/import/chain/clone.ts';
import { readCheckout } from '../../../../src/addons/git/repository.ts';
import type { Fields } from '../../../../src/base/record.ts';
import { readManifests } from '../../../../src/kubernetes/addons/manifests.ts';
import type { Manifest } from '../../../../src/kubernetes/port.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { silentContext } from '../../../support/cli-in-process.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld } from '../../../support/example-world.ts';
import {
  install,
  object,
  ofArgoCd,
  ofFlux,
  ofHelm,
  release,
  secret,
  workload,
} from '../../../support/foreign-addons.ts';
import { homeOps } from '../../../support/home-ops.ts';
import { importRunning } from '../../../support/imported-life.ts';

const FILE = `${fileOf({ controlPlanes: 1, cni: 'none' })}scheduling: true\n`;
const WITHOUT_DNS = `${FILE}patches: [{ cluster: { coreDNS: { disabled: true } } }]\n`;
const REPO = 'https://git.example/home/ops';
const PATH = 'kubernetes/flux/cluster';
const NAMES = ['cilium', 'coredns', 'flux-operator', 'flux-instance'];
const VALUES = { ipam: { mode: 'kubernetes' }, prometheus: { enabled: true, serviceMonitor: { enabled: true } } };
const DECRYPTED = await readCheckout('examples/home-ops');
const GIT = {
  ...(await homeOps('token')).files,
  'bootstrap/helmfile.yaml': stringify({ releases: NAMES.map((name) => ({ name, values: ['values.gotmpl'] })) }),
};
const { signal } = new AbortController();

const partOf = (tool: string, component: string): Fields => ({
  labels: { 'app.kubernetes.io/part-of': tool, 'app.kubernetes.io/component': component },
});
const synced = ofFlux('kustomize', 'flux-system');
const SYNC = object('Kustomization flux-system/flux-system', {
  spec: { path: PATH, sourceRef: { kind: 'GitRepository', name: 'flux-system' } },
});
const UNDER_FLUX = [
  ...Object.entries(GIT)
    .flatMap(([file, text]) => (/helmrelease|ocirepository/.test(file) ? readManifests(text, file) : []))
    .map((one) => ({ ...one, metadata: { ...one.metadata, ...synced } })),
  workload('DaemonSet kube-system/cilium', 'v1.20.5', ofHelm('kube-system', 'cilium')),
  release('kube-system/cilium', 'cilium 1.20.5', VALUES),
  workload('Deployment kube-system/coredns', 'v1.14.0', ofHelm('kube-system', 'coredns')),
  object('Service kube-system/kube-dns', {
    apiVersion: 'v1',
    spec: { clusterIP: '10.96.0.10', ports: [{ port: 53, protocol: 'UDP' }] },
  }),
  workload('Deployment flux-system/kustomize-controller', 'v1.8.5', partOf('flux', 'kustomize-controller')),
  object('CiliumLoadBalancerIPPool by-hand', { apiVersion: 'cilium.io/v2' }),
  secret('flux-system/git-login', { username: 'git', password: 'hidden' }),
  secret('flux-system/sops-age', { 'age.agekey': 'hidden' }),
  object('GitRepository flux-system/flux-system', {
    spec: { url: REPO, ref: { name: 'refs/heads/main' }, secretRef: { name: 'git-login' } },
  }),
  SYNC,
];

async function importAndRebuild(file: string, objects: readonly Manifest[], clone?: Clone) {
  const inside = await operatorWorld(file);
  await inside.apply();
  await install(inside, objects);
  const made = await importRunning(
    inside,
    {},
    {
      readClone: async () => clone,
      readFile: (path) => clone?.files.get(path),
      checkChain: (cluster) => rehearseChain(silentContext(resolve('examples/home-ops')).context, cluster),
    },
  );
  expect(made.findings).toEqual([]);

  const files = { ...GIT, ...Object.fromEntries(made.files ?? []) };
  const addonSources = {
    readRepository: async () => (objects.includes(SYNC) ? DECRYPTED : undefined),
    readFile: async (path: string) => DECRYPTED.get(path) ?? '',
  };
  const world = await operatorWorld(
    { text: made.text, files },
    { inside, addonSources, confirmed: ['destroy:home', 'erase:cp-1'] },
  );
  expect((await world.plan()).plan.steps).toEqual([]);

  const rebuilt = await world.using((opened) => opened.run(operations.rebuildAll(), {}, signal));
  const lost = [
    ...made.notes.filter(({ kind }) => kind === 'lost').map(({ what }) => what),
    ...(made.chainFindings ?? []).map(({ message }) => message),
  ];

  // The rebuild stops before the wipe until the user adds the Secret that the report names.
  const lacksLogin = lost.some((text) => text.includes('git-login'));
  expect(rebuilt).toMatchObject(lacksLogin ? { exit: 4, message: expect.stringContaining('git-login') } : { exit: 0 });
  return { ...parse(made.text), lost, values: parse(made.files?.get('imported-values/cilium.yaml') ?? '') };
}

test('in the clone, the file repeats nothing that Git has', async () => {
  const file = await importAndRebuild(WITHOUT_DNS, UNDER_FLUX, { files: new Map(Object.entries(GIT)), home: '' });

  expect(file).toMatchObject({ network: { cni: 'none' }, values: null, lost: ['CiliumLoadBalancerIPPool by-hand'] });
  expect(file.gitops).toEqual({ flux: { checkout: '.', path: PATH } });
  expect(file.bootstrap).toEqual({
    secrets: ['bootstrap/git-login.sops.yaml', 'bootstrap/sops-age.sops.yaml'],
    crds: ['prometheus-operator-crds'],
    releases: [{ helmfile: 'bootstrap/helmfile.yaml' }],
  });
});

test('elsewhere, the running HelmReleases give the chain, and the report names the Secret that it lacks', async () => {
  expect(await importAndRebuild(WITHOUT_DNS, UNDER_FLUX)).toMatchObject({
    values: VALUES,
    gitops: { flux: { repo: REPO, path: PATH } },
    bootstrap: { crds: [{ name: 'prometheus-operator-crds', version: '29.0.0' }], releases: NAMES.slice(1) },
    lost: expect.arrayContaining([expect.stringContaining('git-login')]),
  });
});

test("Applications that a template has generated give the CRDs for Cilium's own values", async () => {
  const values = {
    ...VALUES,
    hubble: { tls: { auto: { method: 'certmanager', certManagerIssuerRef: { name: 'ca' } } } },
  };
  const repository = 'https://charts.example';
  const application = (name: string, source: Fields): Manifest =>
    object(`Application argocd/${name}`, { spec: { source, destination: { name: 'in-cluster' } } }, ofArgoCd('root'));

  const file = await importAndRebuild(FILE, [
    workload('DaemonSet kube-system/cilium', 'v1.20.5', ofHelm('kube-system', 'cilium')),
    release('kube-system/cilium', 'cilium 1.20.5', values),
    workload(
      'Deployment argocd/argocd-application-controller',
      'v3.1.9',
      partOf('argocd', 'application-controller'),
      ofHelm('argocd', 'argocd'),
    ),
    release('argocd/argocd', 'argo-cd 9.0.3', {}),
    application('root', { repoURL: REPO, path: 'apps' }),
    application('metrics-home', { repoURL: repository, chart: 'kube-prometheus-stack', targetRevision: '80.0.0' }),
    application('certs-home', { repoURL: repository, chart: 'cert-manager', targetRevision: 'v1.19.0' }),
  ]);

  expect(file).toMatchObject({ values, lost: [] });
  expect(file.bootstrap).toEqual({
    crds: [
      { name: 'kube-prometheus-stack', repository, version: '80.0.0' },
      { name: 'cert-manager', repository, version: 'v1.19.0', values: { installCRDs: true } },
    ],
  });
});

test('a FluxInstance that Git has as a plain manifest is left alone, and starts the rebuilt cluster', async () => {
  const sync = { kind: 'GitRepository', url: REPO, ref: 'refs/heads/main', path: PATH, pullSecret: 'git-login' };
  const fields = { apiVersion: 'fluxcd.controlplane.io/v1', spec: { distribution: { version: '2.x' }, sync } };
  const named = 'FluxInstance flux-system/flux';
  const files = new Map(Object.entries(GIT).filter(([file]) => !file.includes('helmfile')));
  files.set('kubernetes/apps/flux-system/flux-instance/helmrelease.yaml', stringify(object(named, fields)));
  const objects = UNDER_FLUX.filter(({ metadata }) => metadata.name !== 'flux-instance');

  const file = await importAndRebuild(WITHOUT_DNS, [...objects, object(named, fields, synced)], { files, home: '' });

  expect(file.bootstrap.releases.slice(-2)).toMatchObject(['flux-operator', { values: { instance: { sync } } }]);
});
