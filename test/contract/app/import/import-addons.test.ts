/** `import cluster` of a cluster with a CNI and a GitOps tool, and the rebuild from that file. Every planted secret begins with `hidden`. */
import { beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { merge } from '../../../../src/base/merge.ts';
import type { Fields } from '../../../../src/base/record.ts';
import { listWorkloads, runningProducts } from '../../../../src/kubernetes/addons/observe.ts';
import type { Manifest } from '../../../../src/kubernetes/port.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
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
import { valuesIn, importRunning } from '../../../support/imported-life.ts';
import { saveWorld } from '../../../support/saved-world.ts';

const FILE = `${fileOf({ controlPlanes: 1, cni: 'none' })}scheduling: true\n`;
const confirmed = ['destroy:home', 'erase:cp-1'];
const { signal } = new AbortController();
const REPO = 'https://git.lan/ops';
const IPAM = { ipam: { mode: 'kubernetes' } };
const AGENT = 'DaemonSet kube-system/cilium';
const agent = workload(AGENT, 'v1.19.6', ofHelm('kube-system', 'cilium'));
const cilium = (values: Fields = IPAM) => [agent, release('kube-system/cilium', 'cilium 1.19.6', values)];
const part = (tool: string, component: string) => ({
  labels: {
    'app.kubernetes.io/part-of': tool,
    'app.kubernetes.io/component': component,
    'app.kubernetes.io/version': 'v2.8.8',
  },
});
const inGit = ofFlux('kustomize', 'flux-system');
const flux = (source: Fields, root: Fields = {}) => [
  workload('Deployment flux-system/kustomize-controller', 'v1.8.5', part('flux', 'kustomize-controller'), inGit),
  object('GitRepository flux-system/flux-system', { spec: { url: REPO, ref: { branch: 'live' }, ...source } }, inGit),
  object(
    'Kustomization flux-system/flux-system',
    { spec: { path: './home', sourceRef: { kind: 'GitRepository', name: 'flux-system' }, ...root } },
    inGit,
  ),
];
const argo = (marks: Fields = {}) =>
  workload(
    'Deployment argocd/argocd-application-controller',
    'v3.1.9',
    part('argocd', 'application-controller'),
    marks,
  );
const application = (name: string, source: Fields, marks?: Fields) =>
  object(
    `Application argocd/${name}`,
    { spec: { source, destination: { name: 'in-cluster', namespace: 'kube-system' } } },
    marks,
  );
const reference = (name: string) => ({ sops: `variables.sops.yaml#${name}` });

let saved: ReturnType<typeof saveWorld>;
beforeAll(async () => {
  const world = await operatorWorld(FILE);
  await world.apply();
  saved = saveWorld(world);
});

async function clusterWith(objects: readonly Manifest[], text = FILE): Promise<OperatorWorld> {
  const world = await operatorWorld(text, { inside: saved(), confirmed });
  await install(world, objects);
  return world;
}

/** Every import has no error, shows no secret, and leaves nothing to do. */
async function imported(inside: OperatorWorld) {
  const { text, notes, findings, variables, ...made } = await importRunning(inside);
  const files = Object.fromEntries(made.files ?? []);
  const report = notes.map(({ kind, what, reason }) => `${kind} ${what}: ${reason}`).join('\n');
  expect(findings).toEqual([]);
  expect(text + report + JSON.stringify(files)).not.toContain('hidden');

  const texts = Object.fromEntries(variables.map(({ name, value = '' }) => [name, value]));
  const world = await operatorWorld({ text, files, texts }, { inside, confirmed, secretOf: valuesIn(texts) });
  const { plan } = await world.plan();
  expect([...plan.steps, ...plan.findings.filter(({ severity }) => severity === 'error')]).toEqual([]);

  const { network, gitops } = parse(text, (key, value) =>
    key === 'values' ? parse(files[String(value)] ?? '') : value,
  );
  return { world, text, files, cni: network.cni, gitops, report, secrets: variables.map(({ value }) => value) };
}

async function rebuildWarnings(world: OperatorWorld): Promise<Fields> {
  const { plan } = await world.using((opened) => opened.preview(operations.rebuildAll(), signal));
  const own = plan.findings.filter(({ rule }) =>
    /^(not-reinstalled|rebuild-without-cni|rebuild-other-flux|cni-needs-crds|workloads-unread)$/.test(rule),
  );
  return Object.fromEntries(own.map(({ rule, message }) => [rule, message.replace(/.*deploy: /, '')]));
}

test('values whose secrets no guess finds are only in a file that Git ignores', async () => {
  const { text, report, files } = await imported(
    await clusterWith(cilium({ ...IPAM, notify: 'https://chat.lan/canary' })),
  );

  expect(text + report).not.toContain('canary');
  expect(report).toContain('Read them, delete imported-values/.gitignore');
  expect(Object.entries(files)).toEqual([
    ['imported-values/.gitignore', expect.stringMatching(/^\*$/m)],
    ['imported-values/cilium.yaml', expect.stringContaining('canary')],
  ]);
});

test('a rebuild from the imported file has the pod network and Flux, and names what it loses', async () => {
  const before = await clusterWith([
    ...cilium(),
    ...flux({ secretRef: { name: 'flux-system' } }, { prune: true }),
    secret('flux-system/flux-system', { username: 'me', password: 'hidden-token' }),
    secret('flux-system/sops-age', { 'age.agekey': 'hidden-age' }),
    workload('Deployment web/from-git', 'v1', inGit),
    workload('Deployment web/by-hand', 'v1'),
    ...['a', 'b'].map((name) => workload(`Deployment web/${name}`, 'v1', ofHelm('web', 'shop'))),
  ]);
  expect(await rebuildWarnings(before)).toEqual({
    'rebuild-without-cni': expect.stringContaining('no pod network'),
    'not-reinstalled':
      'Deployment web/by-hand, Helm release kube-system/cilium, Helm release web/shop, Kustomization flux-system/flux-system',
  });

  const { world, cni, gitops, report, secrets } = await imported(before);

  expect(cni).toEqual({ cilium: { version: '1.19.6', values: IPAM } });
  expect(gitops.flux).toEqual({
    version: '2.8.8',
    repo: REPO,
    path: 'home',
    revision: 'live',
    credentials: { username: 'me', password: reference('GIT_PASSWORD') },
    ageKey: reference('FLUX_AGE_KEY'),
  });
  expect(secrets).toEqual(['hidden-token', 'hidden-age']);
  expect(report).toContain('lost prune of Kustomization');
  expect(report).toContain('lost Deployment web/by-hand, Helm release web/shop:');
  expect(await rebuildWarnings(world)).toEqual({ 'not-reinstalled': 'Deployment web/by-hand, Helm release web/shop' });

  const run = await world.using((opened) => opened.run(operations.rebuildAll(), {}, signal));

  expect(run.exit, run.message).toBe(0);
  expect(world.births()).toBe(2);
  expect(JSON.stringify(world.events)).toContain('pods reach one another over TCP: tried on cp-1');
  expect(
    runningProducts(await world.withKubernetes(({ objects }) => listWorkloads(objects))).gitOpsTools,
  ).toMatchObject([{ product: 'flux', isReady: true }]);
  expect(await rebuildWarnings(world)).toEqual({});
});

const CONFIG = object('ConfigMap kube-system/cilium-config', {
  data: { ipam: 'kubernetes', mtu: '1400', 'routing-mode': 'tunnel' },
});
const ciliumKeys = (values: Fields, more: Fields = {}) => ({ cilium: { version: '1.19.6', values, ...more } });

test.each<[string, readonly Manifest[], unknown, string]>([
  [
    'a release with the chart’s own IPAM and a null',
    cilium({ affinity: null }),
    ciliumKeys({ ipam: { mode: 'cluster-pool' } }),
    'lost affinity',
  ],
  [
    'a release whose upgrade has failed',
    [...cilium(), release('kube-system/cilium', 'cilium 1.20.0', {}, { version: 2, status: 'failed' })],
    ciliumKeys(IPAM),
    'has the status failed',
  ],
  [
    'a release with its CA',
    cilium({ ...IPAM, tls: { ca: { cert: 'abc', key: 'hidden' } } }),
    ciliumKeys(IPAM),
    'lost tls.ca.cert, tls.ca.key',
  ],
  [
    'a release with a ServiceMonitor',
    cilium({ ...IPAM, operator: { prometheus: { serviceMonitor: { enabled: true } } } }),
    ciliumKeys(IPAM),
    'need CRDs',
  ],
  [
    'an umbrella chart',
    [agent, CONFIG, release('kube-system/cilium', 'network 0.1.0', { cilium: { a: 1 } })],
    ciliumKeys({ ...IPAM, MTU: 1400, a: 1 }),
    'umbrella',
  ],
  [
    'rendered manifests',
    [workload('DaemonSet net/cilium', 'v1.19.6@sha256:0')],
    ciliumKeys({ ipam: { mode: 'cluster-pool' } }),
    'changed the release net/cilium',
  ],
  [
    'a HelmRelease with values from Secrets',
    [
      ...flux({}, { postBuild: { substituteFrom: [{ kind: 'Secret', name: 'variables' }] } }),
      workload(AGENT, 'v1.19.6', ofHelm('kube-system', 'cilium'), ofFlux('helm', 'cilium')),
      object('OCIRepository flux-system/cilium', { spec: { url: 'oci://registry.lan/cilium' } }),
      object(
        'HelmRelease flux-system/cilium',
        {
          spec: {
            chartRef: { kind: 'OCIRepository', name: 'cilium' },
            valuesFrom: [{ kind: 'Secret', name: 'values' }],
          },
        },
        inGit,
      ),
      secret('flux-system/values', { 'values.yaml': 'maglev: { hashSeed: hidden }' }),
      secret('flux-system/variables', { DOMAIN: 'hidden.example' }),
      release('flux-system/cilium', 'cilium 1.19.6+abc', {
        ...IPAM,
        maglev: { hashSeed: 'hidden' },
        hosts: ['ui.hidden.example'],
      }),
    ],
    ciliumKeys(IPAM, { chart: 'oci://registry.lan/cilium' }),
    'lost maglev.hashSeed, hosts',
  ],
  [
    'an Application over an old release',
    [
      CONFIG,
      release('kube-system/cilium', 'cilium 1.17.6', { old: true }),
      workload(AGENT, 'v1.19.6', ofHelm('kube-system', 'cilium'), ofArgoCd('cilium')),
      application('cilium', {
        chart: 'cilium',
        repoURL: 'https://charts.lan',
        targetRevision: '1.19.*',
        helm: { values: 'a: 1', valueFiles: ['$git/more.yaml'] },
      }),
    ],
    ciliumKeys({ ...IPAM, MTU: 1400, a: 1 }, { repository: 'https://charts.lan' }),
    'lost the values file $git/more.yaml',
  ],
  [
    'Calico’s Installation',
    [
      workload('DaemonSet calico-system/calico-node', 'v3.31.7'),
      object('Installation default', {
        spec: { calicoNetwork: { mtu: 1400 }, proxy: { httpProxy: 'http://a:hidden@b' } },
      }),
    ],
    { calico: { version: '3.31.7', values: { calicoNetwork: { mtu: 1400 } } } },
    'lost proxy.httpProxy',
  ],
  [
    'the release of another CNI',
    [workload('DaemonSet net/antrea-agent', 'v2.4.0', ofHelm('net', 'cni')), release('net/cni', 'antrea 2.4.0', {})],
    { chart: { name: 'antrea', repository: 'https://charts.antrea.io', version: '2.4.0' } },
    'as kube-system/antrea',
  ],
  [
    'manifests of an unknown source',
    [workload('DaemonSet kube-system/kube-router', 'v2.0.0')],
    'none',
    'a rebuild has no pod network',
  ],
  [
    'an agent with a pull Secret',
    [
      ...cilium(),
      { ...agent, ...merge(agent, { spec: { template: { spec: { imagePullSecrets: [{ name: 'login' }] } } } }) },
    ],
    ciliumKeys(IPAM),
    'lost the pull Secret login',
  ],
  ['two CNIs', [agent, workload('DaemonSet kube-system/kube-router', 'v2.0.0')], 'none', 'runs too'],
])('the CNI is read from %s', async (_, objects, expected, said) => {
  const { cni, report } = await imported(await clusterWith(objects));

  expect(cni).toEqual(expected);
  expect(report).toContain(said);
});

const typed = (type: string, more = {}) => ({ labels: { 'argocd.argoproj.io/secret-type': type, ...more } });

test.each<[string, readonly Manifest[], Fields, string]>([
  [
    'a release of Argo CD with a root that manages itself',
    [
      argo(ofHelm('argocd', 'argo-cd')),
      release('argocd/argo-cd', 'argo-cd 9.0.3', {
        script: 'echo ${A}\nexit\n',
        configs: { secret: { githubSecret: 'hidden' } },
      }),
      application(
        'root',
        { repoURL: 'git@git.lan:me/ops', path: 'apps', directory: { recurse: true } },
        ofArgoCd('root'),
      ),
      application('child', { repoURL: REPO, path: 'web' }, ofArgoCd('root')),
      secret('argocd/login', { url: 'git@git.lan:me', sshPrivateKey: 'hidden' }, typed('repo-creds')),
      secret('argocd/here', { server: 'https://kubernetes.default.svc' }, typed('cluster', { stage: 'live' })),
      object('ConfigMap argocd/argocd-ssh-known-hosts-cm', {
        data: {
          ssh_known_hosts:
            'a.lan ssh-rsa A\ngit.lan ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\n',
        },
      }),
    ],
    {
      argocd: {
        version: '9.0.3',
        release: 'argo-cd',
        repo: 'git@git.lan:me/ops',
        path: 'apps',
        recurse: true,
        labels: { stage: 'live' },
        values: { script: 'echo ${A}\nexit\n' },
        credentials: {
          sshKey: reference('GIT_SSH_KEY'),
          knownHosts: 'git.lan ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA',
        },
      },
    },
    'lost configs.secret.githubSecret',
  ],
  [
    'manifests of Argo CD without one root',
    [argo(), ...['a', 'b'].map((path) => application(path, { repoURL: REPO, path }))],
    { argocd: { version: '3.1.9', manifests: [expect.stringContaining('install.yaml')] } },
    'lost Application argocd/a, Application argocd/b',
  ],
  [
    'Flux at a tag',
    flux({ ref: { branch: 'main', tag: 'v1' } }),
    { flux: { version: '2.8.8' } },
    'only follow a branch',
  ],
  [
    'Flux that has a token in its URL and has installed Argo CD',
    [argo(inGit), ...flux({ url: 'https://hidden@git.lan/ops' })],
    {
      flux: expect.objectContaining({
        repo: REPO,
        credentials: { username: 'git', password: reference('GIT_PASSWORD') },
      }),
    },
    'lost argocd',
  ],
])('the GitOps tool is read from %s', async (_, objects, expected, said) => {
  const { gitops, report } = await imported(await clusterWith([...cilium(), ...objects]));

  expect(gitops).toEqual(expected);
  expect(report).toContain(said);
});

test('a CNI of an inline manifest stays there, and a rebuild does not miss it', async () => {
  const contents = JSON.stringify(workload(AGENT, 'cilium'));
  const text = `${FILE}patches: ${JSON.stringify([{ cluster: { inlineManifests: [{ name: 'net', contents }] } }])}\n`;
  const before = await clusterWith([workload(AGENT, 'v1.19.6')], text);
  await (await operatorWorld(text, { inside: before, confirmed: ['sync:manifests'] })).apply();

  const { cni, report, world } = await imported(before);

  expect(cni).toBe('none');
  expect(report).toContain('it is installed by a manifest');
  expect(await rebuildWarnings(world)).toEqual({});
});

test('a release that cannot be read is reported, and the nodes are imported', async () => {
  const broken = { ...release('kube-system/cilium', 'cilium 1.19.6', {}), data: { release: btoa('broken') } };

  expect((await imported(await clusterWith([agent, broken]))).report).toContain('lost the CNI and the GitOps tool');
});

test('a rebuild says so if it cannot read the workloads', async () => {
  const world = await operatorWorld(FILE, { inside: saved(), confirmed, isWithoutKubernetes: true });

  expect(Object.keys(await rebuildWarnings(world))).toEqual(['rebuild-without-cni', 'workloads-unread']);
});

test('Cilium that Ichor has installed is imported with an empty plan', async () => {
  const before = await clusterWith([], FILE.replace('cni: none', 'cni: cilium'));
  expect(await before.apply()).toMatchObject({ exit: 0 });

  expect((await imported(before)).cni).toMatchObject(ciliumKeys(IPAM, { version: '1.20.5' }));
});

test('a rebuild warns of values with which Cilium cannot be installed into a new cluster', async () => {
  const cni = 'cni: { cilium: { values: { operator: { prometheus: { serviceMonitor: { enabled: true } } } } } }';

  const warnings = await rebuildWarnings(await clusterWith([], FILE.replace('cni: none', cni)));

  expect(warnings['cni-needs-crds']).toContain('operator.prometheus.serviceMonitor.enabled');
});

test('a rebuild says that it installs Flux without its operator', async () => {
  const world = await clusterWith([], `${FILE}gitops: { flux: { repo: "${REPO}" } }\n`);
  const controller = workload(
    'Deployment flux-system/kustomize-controller',
    'v1.8.5',
    part('flux', 'kustomize-controller'),
  );
  const place = {
    apiVersion: 'apps/v1',
    plural: 'deployments',
    namespace: 'flux-system',
    name: 'kustomize-controller',
  };
  await install(world, [secret('flux-system/sops-age', {})]);
  await world.withKubernetes(({ objects }) =>
    objects.apply(place, controller, { manager: 'flux-operator', force: true }),
  );

  expect(await rebuildWarnings(world)).toHaveProperty('rebuild-other-flux');
});
