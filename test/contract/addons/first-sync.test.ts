/** The run that installs the GitOps tool: its warnings about the checkout, and its wait for the application. */
import { execFileSync } from 'node:child_process';
import { devNull } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { APP_SECRET_FILE, appSecret, manifestFiles } from '../../../src/app/first-repository/manifests.ts';
import { gitHistories } from '../../../src/app/project/git-history.ts';
import { readApplications } from '../../../src/kubernetes/addons/applications.ts';
import type { LiveObject } from '../../../src/kubernetes/port.ts';
import { CHAIN, chainWorld, helmRelease } from '../../support/chain-repository.ts';
import { CommandFolder } from '../../support/cli-in-process.ts';
import { fileOf } from '../../support/cluster-shape.ts';
import { operatorWorld } from '../../support/example-world.ts';

const { signal } = new AbortController();
const env = { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: devNull, GIT_CONFIG_NOSYSTEM: '1' };
const COMMIT = 'git add . && git -c user.name=a -c user.email=a@example.org commit -qm a';
const COMMITTED = `git init -qb main && ${COMMIT}`;
const REMOTE = `${COMMITTED} && git init -q --bare ../server && git remote add origin ../server`;
const PUSHED = `${REMOTE} && git push -q origin main`;

function historiesAfter(script: string) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  const start = 'mkdir -p ops/kubernetes && cd ops && touch cluster.yaml kubernetes/a';
  execFileSync('sh', ['-c', `${start} && ${script}`], { cwd: folder.path(), env, stdio: 'pipe' });
  return gitHistories({ cwd: folder.path('ops'), env });
}

test.each([
  ['no-repository', 'true', 'main'],
  ['no-repository', 'git init -q ..', 'main'],
  ['no-commit', 'git init -q', 'main'],
  ['no-remote', COMMITTED, 'main'],
  ['no-branch', REMOTE, 'main'],
  ['no-branch', PUSHED, 'master'],
  ['unpushed', REMOTE, undefined],
  ['uncommitted', `${PUSHED} && touch kubernetes/b`, 'main'],
  ['unpushed', `${PUSHED} && touch kubernetes/b && ${COMMIT}`, 'main'],
  ['pushed', PUSHED, 'main'],
  ['pushed', PUSHED, undefined],
  ['pushed', `${PUSHED} && cd kubernetes && mkdir 'b c' && touch .DS_Store 'b c/.DS_Store'`, 'main'],
  ['pushed', `${PUSHED} && touch b && ${COMMIT} && touch c`, 'main'],
  [
    'pushed',
    `${PUSHED} && touch kubernetes/b && ${COMMIT} && git push -q origin main && git checkout -q HEAD~`,
    'main',
  ],
  ['unknown', `${PUSHED} && git tag v1`, 'v1'],
])('a checkout is %s (case %#)', (expected, script, revision) => {
  const state = historiesAfter(script)('.').pushState({ revision, folder: 'kubernetes' });

  expect(state.kind === 'known' ? state.value : state.kind).toBe(expected);
});

const FILES: Readonly<Record<string, string>> = {
  ...manifestFiles({ cluster: 'home', prefix: '', pool: undefined }),
  [APP_SECRET_FILE]: appSecret('a'),
};
const TEXT = `${fileOf({ controlPlanes: 1 })}scheduling: true
gitops: { flux: { repo: "https://git.example/ops", path: kubernetes/flux, checkout: . } }
`;
const addonSources = { isSimulated: false, readRepository: async () => new Map(Object.entries(FILES)) };

test('only the plan that installs Flux warns of the checkout, and its run gives up on an application that never comes', async () => {
  const world = await operatorWorld(TEXT, { addonSources, gitHistory: historiesAfter(COMMITTED) });

  expect((await world.plan()).plan.findings).toContainEqual(
    expect.objectContaining({ rule: 'gitops-not-pushed', message: expect.stringContaining('has no remote') }),
  );
  expect(await world.apply()).toMatchObject({
    exit: 0,
    applications: [{ name: 'hello', unready: expect.stringContaining('not deployed') }],
  });
  expect((await world.plan()).plan).toMatchObject({ steps: [], findings: [] });

  const readRepository = async () => new Map(Object.entries({ ...FILES, [APP_SECRET_FILE]: 'a: b\n c: d\n' }));
  const broken = await operatorWorld(TEXT, { inside: world, addonSources: { ...addonSources, readRepository } });

  expect((await broken.plan()).plan.findings).toMatchObject([{ rule: 'git-file-unreadable', severity: 'warning' }]);
  expect(await broken.apply()).toMatchObject({ exit: 0 });
}, 300_000);

test('the run waits for an application that Flux deploys a minute after its first sync, and only notes a URL that does not answer', async () => {
  const paths = {
    namespace: '/api/v1/namespaces/hello',
    deployment: '/apis/apps/v1/namespaces/hello/deployments/hello',
    service: '/api/v1/namespaces/hello/services/hello',
  };
  const deploy = (): void => {
    for (const [name, path] of Object.entries(paths))
      world.put(path, parse(FILES[`kubernetes/apps/hello/${name}.yaml`] ?? ''));
  };
  const onEvent = (event: object): void => {
    if (JSON.stringify(event).includes('first sync is healthy')) world.simulation.clock.setTimer(60_000, deploy);
  };
  const world = await operatorWorld(TEXT, { addonSources, onEvent });

  const { applications } = await world.apply();

  expect(applications).toEqual([{ name: 'hello', url: expect.stringMatching(/^http:\/\/10\.[\d.]+:30080\/$/) }]);

  world.put('/apis/networking.k8s.io/v1/namespaces/hello/ingresses/named', {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'named', namespace: 'hello', labels: { 'ichor.dev/show-url': 'true' } },
    spec: { rules: [rule('a.home.test')] },
  });

  expect(await world.apply()).toMatchObject({
    exit: 0,
    applications: [{ name: 'hello' }, { url: 'http://a.home.test/', unready: expect.stringContaining('resolves to') }],
  });
}, 300_000);

test("the example's placeholders are named", async () => {
  const git = helmRelease('flux-system', 'flux-instance', {
    instance: { sync: { url: 'https://git.example/home/ops' } },
  });
  const world = await chainWorld(CHAIN.replace('repo: "https://git.example/ops", path: cluster', 'checkout: .'), {
    git,
    ageKey: 'YOUR_AGE_KEY',
    addonSources: { isSimulated: false },
  });

  expect((await world.plan()).plan.findings.filter(({ rule }) => rule === 'gitops-placeholder')).toMatchObject([
    { message: expect.stringMatching(/`age.agekey` of the Secret settings, the URL in .*flux-instance/) },
  ]);
});

const balanced = (...ingress: object[]) => ({
  spec: { type: 'LoadBalancer', ports: [{ port: 80, nodePort: 31_000 }] },
  status: { loadBalancer: { ingress } },
});
const NODE_PORT = { spec: { type: 'NodePort', ports: [{ port: 80, nodePort: 31_000 }] } };

test.each([
  [NODE_PORT, true, { url: 'http://10.0.4.12:31000/' }],
  [NODE_PORT, false, { url: 'http://10.0.4.12:31000/', unready: expect.stringContaining('no pod is ready') }],
  [balanced({ ip: '10.0.4.200' }), true, { url: 'http://10.0.4.200/' }],
  [balanced({ ip: 'fd00::1' }), true, { url: 'http://[fd00::1]/' }],
  [balanced(), true, { unready: 'its load balancer has no address' }],
  [{ spec: { ports: [{ port: 80 }] } }, true, { unready: expect.stringContaining('no NodePort') }],
])('the URL comes from the Service (case %#)', async (service, ready, expected) => {
  const list = listing({ services: [service], endpointslices: [{ endpoints: [{ conditions: { ready } }] }] });
  const nodes = [false, true].map((isUp, index) => ({ ready: isUp, internalIps: [`10.0.4.1${index + 1}`] }));

  expect(await readApplications({ list }, nodes, signal)).toEqual([{ name: 'hello', ...expected }]);
});

test.each([
  [{ rules: [rule('a.test')] }, { url: 'http://a.test/' }],
  [{ rules: [rule('a.test', '/b')], tls: [{ hosts: ['a.test'] }] }, { url: 'https://a.test/b' }],
  [{ rules: [rule('*.test'), rule('a.test')], tls: [{ hosts: ['*.test'] }] }, { url: 'https://a.test/' }],
  [{ rules: [rule('a.b.test')], tls: [{ hosts: ['*.test'] }] }, { url: 'http://a.b.test/' }],
  [{ rules: [rule('a.test', '/b/.*')], tls: [{}] }, { url: 'https://a.test/b/' }],
  [{ rules: [rule('*.test'), {}] }, { unready: 'its Ingress does not specify a single host' }],
])('the URL comes from the Ingress (case %#)', async (spec, expected) => {
  const list = listing({ ingresses: [{ spec }], endpointslices: [{ endpoints: [{}] }] });

  expect(await readApplications({ list }, [], signal)).toEqual([{ name: 'hello', ...expected }]);
});

test.each([
  ['ClusterIP', expect.stringContaining('no pod is ready')],
  ['ExternalName', undefined],
])('an Ingress needs a pod unless its Service is an alias (%s)', async (type, unready) => {
  const list = listing({ ingresses: [{ spec: { rules: [rule('a.test')] } }], services: [{ spec: { type } }] });

  expect((await readApplications({ list }, [], signal)).at(-1)).toEqual({
    name: 'hello',
    url: 'http://a.test/',
    unready,
  });
});

function rule(host: string, path = '/') {
  const backend = { service: { name: 'hello', port: { number: 80 } } };
  return { host, http: { paths: [{ path, pathType: 'Prefix', backend }] } };
}

function listing(byPlural: Readonly<Record<string, readonly object[]>>) {
  const metadata = { name: 'hello', uid: '', resourceVersion: '' };
  return async ({ plural }: { readonly plural: string }): Promise<readonly LiveObject[]> =>
    (byPlural[plural] ?? []).map((fields) => ({ apiVersion: '', kind: '', metadata, ...fields }));
}

test("the page shows the folder's name as text", () => {
  const files = manifestFiles({ cluster: 'home', prefix: '<b>&/', pool: undefined });

  expect(files['kubernetes/apps/hello/index.html']).toContain('<code>&lt;b>&amp;/kubernetes/');
});
