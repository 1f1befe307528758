/** `ichor outdated` against stand-ins for the Image Factory, a registry, Helm repositories and GitHub, and on simulated machines. */
import { readFileSync, writeFileSync, mkdirSync } from 'node:fs';
import { Hono } from 'hono';
import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { componentsOf } from '../../../../src/app/outdated/components.ts';
import { renovateCommentsFor } from '../../../../src/app/outdated/renovate.ts';
import { writeVersions } from '../../../../src/app/outdated/write-versions.ts';
import { requireCluster } from '../../../../src/cli/cluster-file.ts';
import { realEnvironment } from '../../../../src/app/environment/environment.ts';
import { RELEASES_READ_ON } from '../../../../src/catalog/releases.ts';
import { recommendedRelease, TALOS_MINORS } from '../../../../src/catalog/versions.ts';
import { renderTemplate } from '../../../../src/spec/template.ts';
import { FEATURES } from '../../../../src/catalog/features/features.ts';
import type { OutdatedRow } from '../../../../src/cli/terminal/outdated.ts';
import { createVirtualClock } from '../../../../src/sim/virtual-clock.ts';
import { variedFile } from '../../../support/checked.ts';
import { CommandFolder, runInProcess, silentContext } from '../../../support/cli-in-process.ts';
import { loadSound, SOUND } from '../../../support/cluster-file.ts';
import { simulatedLab } from '../../../support/simulated-lab.ts';
import { jsonOf } from '../../../talos/lab/facts.ts';

const CHARTS = {
  cilium: ['1.21.0-rc.1', '1.20.2', '1.19.10', '1.19.9', '1.18.3', '1.18.1'].map((version) => ({
    version,
    kubeVersion: '>= 1.21.0-0',
  })),
  'argo-cd': [{ version: '10.1.1' }, { version: '9.0.5' }],
  longhorn: [
    { version: '1.13.0', kubeVersion: '>=1.35.0-0' },
    { version: '1.12.1', kubeVersion: '>= 1.25, < 1.36' },
  ],
};

const web = new Hono()
  .get('/versions', (c) => c.json(['v1.12.11', 'v1.13.3', 'v1.13.9', 'v1.13.12', 'v1.14.7', 'v1.15.0-rc.1']))
  .on('GET', ['/index.yaml', '/argo-helm/index.yaml'], (c) => c.text(stringify({ entries: CHARTS })))
  .get('/private/index.yaml', (c) =>
    c.req.header('authorization') === `Basic ${btoa('me:hunter2')}` ? c.redirect('/index.yaml') : c.text('', 401),
  )
  .get('/portal/index.yaml', (c) => c.html('<p>Log in</p>'))
  .get('/repos/fluxcd/flux2/releases', (c) =>
    c.json(['v2.9.5', 'v2.7.5', 'v2.6.4'].map((tag) => ({ tag_name: tag, prerelease: false }))),
  )
  .get('/repos/projectcalico/calico/releases', (c) => {
    const login = c.req.header('authorization');
    if (login === undefined) return c.text('', 403, { 'x-ratelimit-remaining': '0' });
    return login === 'Bearer valid-token'
      ? c.redirect('https://elsewhere.example/repos/fluxcd/flux2/releases')
      : c.text('', 401);
  })
  .get('/token', (c) => c.json({ token: 'anonymous' }))
  .get('/v2/siderolabs/kubelet/tags/list', (c) => {
    if (c.req.header('authorization') !== 'Bearer anonymous')
      return c.text('', 401, { 'www-authenticate': 'Bearer realm="https://registry.example/token"' });
    if (c.req.query('last') !== undefined) return c.json({ tags: ['v1.36.5', 'v1.36.6-fat', 'v1.37.2'] });
    return c.json({ tags: ['v1.34.10', 'v1.35.7'] }, 200, { link: `<${c.req.path}?last=v1.35.7>; rel="next"` });
  });

/** A project without secrets, so no node is asked. Its calendar begins ten days after Ichor's list of releases. */
function project(text: string, env: Readonly<Record<string, string>> = {}) {
  const folder = new CommandFolder();
  onTestFinished(() => folder.remove());
  writeFileSync(folder.path('cluster.yaml'), text);
  const state = { day: 10, isOnline: true, requests: 0, tokenSentTo: new Set<string>() };
  const environment = {
    ...realEnvironment({ env: {}, homeDir: folder.path() }),
    clock: { ...createVirtualClock(), now: () => Date.parse(RELEASES_READ_ON) + state.day * 86_400_000 },
    async fetchImages(url: string, init?: RequestInit) {
      state.requests += 1;
      if (JSON.stringify(init?.headers ?? {}).includes('-token')) state.tokenSentTo.add(new URL(url).host);
      if (!state.isOnline) throw new Error('no route');
      return web.request(url, init);
    },
  };
  const run = (...args: string[]) => runInProcess(['outdated', ...args], folder.path(), env, { environment });
  const rows = async (...args: string[]): Promise<readonly OutdatedRow[]> =>
    JSON.parse((await run(...args, '-o', 'json')).stdout).components;

  return { folder, state, run, rows, read: (name = 'cluster.yaml') => readFileSync(folder.path(name), 'utf8') };
}

/** Only the named component is looked up, so Talos' releases are those that Ichor knows. */
const NEEDS_TALOS = `it needs the update to Talos ${recommendedRelease()} first. Run this command again afterwards`;
const CILIUM = 'network: { cni: { cilium: { version: 1.18.1 } } }';
const LONGHORN = 'features: { longhorn: { install: { version: 1.12.1 } } }';

test.each([
  ['talos', '', 'v1.13.12', 'v1.14.7', undefined],
  ['talos', 'talos: v1.14.9', 'v1.14.9', 'v1.14.9', undefined],
  ['talos', 'kubernetes: v1.31.0', 'v1.13.12', 'v1.13.12', 'it needs Kubernetes 1.32 or later'],
  ['kubernetes', '', 'v1.34.10', 'v1.36.5', NEEDS_TALOS],
  ['kubernetes', 'talos: v1.14.7, w: { talos: v1.12.11 }', 'v1.34.10', 'v1.35.7', NEEDS_TALOS],
  ['kubernetes', `talos: v1.14.7, ${CILIUM}`, 'v1.34.10', 'v1.34.10', 'upgrade Cilium to 1.19 first'],
  ['kubernetes', LONGHORN, 'v1.34.10', 'v1.35.7', 'longhorn 1.12.1 needs Kubernetes >= 1.25 < 1.36'],
  ['cilium', CILIUM, '1.18.3', '1.19.10', 'it must be upgraded one minor version at a time, so apply 1.19 first'],
  ['longhorn', LONGHORN, '1.12.1', '1.12.1', 'longhorn 1.13.0 needs Kubernetes >=1.35.0-0'],
  [
    'flux',
    'kubernetes: v1.32.0, gitops: { flux: { version: 2.6.0 } }',
    '2.6.4',
    '2.7.5',
    'flux v2.9.5 needs Kubernetes >=1.33',
  ],
])('%s with "%s" has the patch %s and fits up to %s', async (name, variation, ...expected) => {
  const [row] = await project(variedFile(variation)).rows(name);

  expect([row?.patch, row?.compatible, row?.heldBack?.why]).toEqual(expected);
});

test('--write changes only the versions, in the file that has each', async () => {
  const text = `# my cluster\n${variedFile('extends: base.yaml, talos: null, classes: { old: { talos: v1.12.1 } }, w: { class: old }', CILIUM)}`;
  const { folder, run, read } = project(text);
  writeFileSync(folder.path('base.yaml'), 'talos:   "v1.13.9" # shared\r\n');
  expect((await run('--patch')).code).toBe(2);

  const { code } = await run('--write', '--patch');

  expect(code).toBe(0);
  expect(read()).toBe(text.replace('v1.34.3', 'v1.34.10').replace('1.18.1', '1.18.3').replace('v1.12.1', 'v1.12.11'));
  expect(read('base.yaml')).toBe('talos:   "v1.13.12" # shared\r\n');
  expect((await run('--patch')).code).toBe(0);
});

test.each([
  ['talos', 'network: { pods: [10.244.0.0/16, "fd01::/56"] }', 4, 'as many service subnets as pod subnets'],
  ['talos', 'image: { installer: "registry.example/pi:v1.13.9-2" }', 0, 'the installer image of cp pins the version'],
  ['cilium', 'network: { cni: cilium }', 0, 'the running version is unknown'],
  ['cillium', CILIUM, 1, 'The components are talos, kubernetes, cilium'],
])('--write leaves %s alone with %s', async (name, variation, exit, why) => {
  const { run, read } = project(variedFile(variation));

  const { code, stdout, stderr } = await run(name, '--write');

  expect(stdout + stderr).toContain(why);
  expect([code, read()]).toEqual([exit, variedFile(variation)]);
});

test.each([
  ['kubernetes: v1.31.9', 4, 'sites/far/prod.yaml also uses base.yaml, and would have an error'],
  ['kubernetes: v1.31.9, talos: v1.13.9', 0, 'Wrote talos v1.14.7'],
  ['kubernetes: v1.34.3', 0, 'base.yaml is also used by sites/far/prod.yaml'],
  [LONGHORN, 0, 'Wrote talos v1.14.7'],
  ['features: { gvisor: { after: missing } }', 0, 'Wrote talos v1.14.7'],
])('--write checks another cluster on the same base, which has %s', async (variation, exit, said) => {
  const { folder, run, read } = project(variedFile('extends: base.yaml, talos: null'));
  writeFileSync(folder.path('base.yaml'), 'talos: v1.13.9\n');
  mkdirSync(folder.path('sites/far'), { recursive: true });
  writeFileSync(folder.path('sites/far/prod.yaml'), variedFile('extends: ../../base.yaml, talos: null', variation));
  writeFileSync(folder.path('sites/lint.yaml'), 'extends: default\n');

  const { code, stdout, stderr } = await run('talos', '--write');

  expect(stdout + stderr).toContain(said);
  expect([code, read('base.yaml')]).toEqual([exit, `talos: ${exit === 0 ? 'v1.14.7' : 'v1.13.9'}\n`]);
});

test("a chart's new major is marked, also when it is written", async () => {
  const { run, rows } = project(variedFile('gitops: { argocd: { version: 9.0.3 } }'));

  expect((await rows()).filter(({ isNewMajor }) => isNewMajor)).toMatchObject([{ name: 'argocd' }]);
  expect((await run('argocd', '--write')).stdout).toMatch(/10\.1\.1 \(major\).*may need different values.*Wrote/s);
  expect(await rows('argocd')).toMatchObject([{ isNewMajor: false }]);
});

const RATE_LIMITED = { failure: expect.stringContaining('rate limit is exceeded, so set GH_TOKEN') };

test.each([
  [{}, RATE_LIMITED, []],
  [{ GITHUB_TOKEN: 'valid-token' }, { from: 'live' }, ['api.github.com']],
  [{ GH_TOKEN: 'expired-token' }, RATE_LIMITED, ['api.github.com']],
  [{ GITHUB_TOKEN: 'valid-token', GITHUB_SERVER_URL: 'https://forge.example' }, RATE_LIMITED, []],
])('with %j only GitHub gets a token, and only its own', async (env, knowledge, hosts) => {
  const { rows, state } = project(variedFile('network: { cni: calico }'), env);

  expect(await rows('calico')).toMatchObject([{ knowledge }]);
  expect([...state.tokenSentTo]).toEqual(hosts);
});

test('without a network it says how old its knowledge is', async () => {
  const { run, state } = project(variedFile());
  expect((await run('--offline')).stdout).toContain(`Ichor's built-in list (${RELEASES_READ_ON}, 10 days old)`);
  expect(state.requests).toBe(0);
  expect((await run()).stdout).not.toContain(' old');

  Object.assign(state, { isOnline: false, day: 13 });
  const { stdout } = await run();

  expect(stdout).toMatch(/v1\.36\.5.*no route.*the last lookup \(.*, 3 days old\)/s);
});

test.each([
  ['me:hunter2@charts.example/private', { from: 'live' }],
  ['you:hunter2@charts.example/private', { from: 'built-in', failure: 'it answered with HTTP status 401' }],
  ['charts.example/portal', { from: 'built-in', failure: 'its response is not a valid version list' }],
])(
  'the mirror %s is asked in place of the public repository, and no login is shown or saved',
  async (mirror, knowledge) => {
    const { rows, read } = project(
      variedFile(CILIUM, `network: { cni: { cilium: { repository: "https://${mirror}" } } }`),
    );

    const found = await rows('cilium');

    expect(found).toMatchObject([{ knowledge }]);
    expect(JSON.stringify(found) + read('.cache/ichor/releases.json')).not.toContain('hunter2');
  },
);

test('every add-on with a version has a list of releases', async () => {
  const features = FEATURES.flatMap(({ name, addon }) => (addon === undefined ? [] : `${name}: { install: true }`));
  const cluster = await loadSound(
    variedFile(`features: { ${features.join()} }, network: { cni: calico, vip: 10.0.4.9 }, gitops: { argocd: {} }`),
  );

  expect(
    componentsOf(cluster)
      .filter(({ feed }) => feed === undefined)
      .map(({ name }) => name),
  ).toEqual([]);
});

test('on simulated machines it shows what runs beside what it has written', async () => {
  const { lab } = await simulatedLab();
  const talos = async (exit: number): Promise<OutdatedRow> =>
    jsonOf(await lab.ichor(`outdated talos --patch -o json`, exit)).components[0];
  const before = await talos(2);
  expect(before.running).toEqual([before.file]);

  expect((await lab.ichor('outdated talos --patch --write')).text).toContain(`Wrote talos ${before.patch}`);

  expect(await talos(0)).toMatchObject({ running: before.running, file: before.patch });
  expect((await lab.ichor('outdated talos --patch')).text).toContain('The file has newer versions than the cluster');
});

test.each(TALOS_MINORS)('no known patch release is newer than the defaults for Talos %s', async (talos) => {
  const { rows } = project(renderTemplate({ name: 'home', talos, controlPlanes: 1, workers: 0 }));

  const versions = await rows('--offline');

  expect(versions.map(({ name }) => name)).toEqual(['talos', 'kubernetes']);
  expect(versions.map(({ patch }) => patch)).toEqual(versions.map(({ file }) => file));
});

test.each([
  ['cilium', 'v1.37.3', '1.20.6', '2.10.1'],
  ['cilium', 'v1.34.13', '1.20.6', '2.9.6'],
  ['cilium', 'v1.32.13', '1.19.12', '2.7.5'],
  ['calico', 'v1.37.3', '3.32.2', '2.10.1'],
])('init with %s on Kubernetes %s writes %s and Flux %s for Renovate', async (cni, kubernetes, ...versions) => {
  const { folder, read } = project('');
  const flags = `--cni ${cni} --talos 1.14 --kubernetes ${kubernetes} --repo https://git.example/ops --public`;

  const { code, stderr } = await folder.run(['init', ...flags.split(' '), 'new.yaml']);

  expect(code, stderr).toBe(0);
  const text = read('new.yaml');
  const comments = renovateCommentsFor(await loadSound(text)).slice(2);
  const lines = text.split('\n').map((line) => line.trim());
  expect(comments.map(({ comment }) => lines[lines.indexOf(comment) + 1])).toEqual(
    versions.map((version) => `version: ${version}`),
  );
});

test('--write raises the version of a release in the bootstrap chain', async () => {
  const release = '{ name: argo-cd, repository: "https://charts.example", version: 9.0.3 }';
  const { run, rows } = project(`${SOUND}\nbootstrap: { releases: [${release}] }\n`);

  await run('--write', '--patch');

  expect((await rows()).slice(2)).toMatchObject([{ name: 'argo-cd', file: '9.0.5' }]);
});

test.each(['cilium', '{ cilium: {} }', '{ cilium: { values: { MTU: 1400 } } }'])(
  'the first version of `cni: %s` gets the comment that the export for Renovate asks for',
  async (cni) => {
    const { folder, read } = project(variedFile(`network: { cni: ${cni} }`));
    const missing = async () => (await folder.run(['export', 'renovate'])).stderr;
    expect(await missing()).toContain('network.cni.cilium.version  # renovate: datasource=helm depName=cilium');

    const { context } = silentContext(folder.path());
    const cluster = await requireCluster(context, undefined);
    const component = componentsOf(cluster).find(({ name }) => name === 'cilium') ?? expect.unreachable();

    await writeVersions(context, cluster, [{ component, version: '1.19.12' }]);

    expect(read()).toMatch(/# renovate: datasource=helm depName=cilium .*\n.*version: 1\.19\.12/);
    expect(await missing()).not.toContain('depName=cilium');
  },
);

test('a minor beyond the tables is marked, also when it is written', async () => {
  const { run } = project(variedFile('talos: v1.14.7, gitops: { flux: { version: 2.9.5 } }'));

  const { stdout } = await run('kubernetes', '--write');

  expect(stdout).toMatch(/v1\.37\.2 \(not tested\).*flux 2\.9 is not tested with Kubernetes 1\.37.*Wrote/s);
});

test('Kubernetes is not held back by a Talos version that the same command replaces', async () => {
  const { stdout } = await project(variedFile('talos: v1.13.9')).run('--write');

  expect(stdout.replaceAll(/\s+/g, ' ')).toContain('it needs the update to Talos v1.14.7 first');
  expect(stdout).not.toContain('Talos v1.13.9 supports');
});
