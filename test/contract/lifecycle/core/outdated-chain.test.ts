/** One cluster and one clone that falls behind it, in sequence: what a plan shows, when a rebuild stops, and what the doctor finds. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { chartText, outcomeRows } from '../../../../src/cli/terminal/plan-rows.ts';
import { readCheckout } from '../../../../src/addons/git/repository.ts';
import { findMissingChainItems } from '../../../../src/app/diagnosis/chain-items.ts';
import { gitHistories } from '../../../../src/app/project/git-history.ts';
import { addonSources } from '../../../../src/app/runs/addon-sources.ts';
import { chartRows, emptyPlanText } from '../../../../src/app/views/plan-outcomes.ts';
import { shortCommit } from '../../../../src/base/git-history.ts';
import { merge } from '../../../../src/base/merge.ts';
import { encodeHelmRelease, readHelmHistory } from '../../../../src/kubernetes/helm-releases.ts';
import { systemDisksToken } from '../../../../src/lifecycle/core/consent/consent.ts';
import { operations } from '../../../../src/lifecycle/subjects.ts';
import { CHAIN, chainWorld, helmRelease, REPOSITORY, type ChainOptions } from '../../../support/chain-repository.ts';
import { CommandFolder, silentContext } from '../../../support/cli-in-process.ts';
import type { OperatorWorld } from '../../../support/example-world.ts';
import { install } from '../../../support/foreign-addons.ts';
import { GitRepository } from '../../../support/git-repository.ts';

const { signal } = new AbortController();
const ENV = { PATH: process.env['PATH'] ?? '' };
const WIPE = systemDisksToken('home');
const KEYS = CHAIN.replace('repo: "https://git.example/ops"', 'checkout: .');
const SOURCE = {
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  plural: 'gitrepositories',
  namespace: 'flux-system',
  name: 'flux-system',
};
const CERT_MANAGER = { name: 'cert-manager', namespace: 'cert-manager' };

const folder = new CommandFolder();
afterAll(() => folder.remove());
const server = new GitRepository(folder.path('server'));
const FIRST = server.commit(REPOSITORY);
const laptop = new GitRepository(folder.path('laptop'), server.folder);
const shallow = new GitRepository(folder.path('shallow'), '--depth=1', `file://${server.folder}`);

/** A command in that clone. The files are read beforehand, since the virtual clock does not wait for a disk. */
async function inClone(clone: GitRepository, options: ChainOptions = {}, keys = KEYS): Promise<OperatorWorld> {
  const files = await readCheckout(clone.folder);
  const gitHistory = gitHistories({ cwd: clone.folder, env: ENV });
  return chainWorld(keys, { gitHistory, addonSources: { readRepository: async () => files }, ...options });
}

const dryRun = (world: OperatorWorld) => world.using((opened) => opened.preview(operations.rebuildAll(), signal));
const rebuild = (world: OperatorWorld) => world.using((opened) => opened.run(operations.rebuildAll(), {}, signal));
const shownCharts = (world: OperatorWorld, previewed: Awaited<ReturnType<OperatorWorld['plan']>>) =>
  chartRows({ ...previewed, cluster: world.cluster }).map(chartText);

test('the plan of a bring-up shows each version and its origin', async () => {
  const cache = '{ name: cache, chart: "oci://charts.example/cache", version: 2.0.1 }';
  const world = await inClone(laptop, {}, KEYS.replace('flux-instance]', `flux-instance, ${cache}]`));
  const withoutGit = await inClone(laptop, {
    gitHistory: gitHistories({ cwd: laptop.folder, env: { PATH: '/none' } }),
  });

  expect(shownCharts(world, await world.plan())).toEqual([
    expect.stringMatching(
      `^from commit ${shortCommit(FIRST)} in ./: the CRD bundle from prometheus 1.20.5, .*, cilium 1.20.5, `,
    ),
    'from the cluster file: cache 2.0.1',
  ]);
  expect(shownCharts(withoutGit, await withoutGit.plan())).toEqual([
    expect.stringMatching(/^from the directory \.\/: /),
  ]);
});

test('the plan of a bring-up says what the namespaces and the sync are for', async () => {
  const world = await inClone(laptop);
  await world.clock.advance(180_000);
  const rows = outcomeRows({ ...(await world.plan()), cluster: world.cluster });

  expect(rows.map(({ text }) => text).join('\n')).toMatch(/create the namespaces, .*, connect Flux to Git/);
});

test('a fetch tells its commit', async () => {
  const sources = addonSources(silentContext(folder.path(), ENV).context, (await chainWorld(CHAIN)).cluster);

  await sources.readRepository({ repo: server.folder, revision: 'main' }, signal);

  expect(sources.fetchedCommit?.()).toBe(FIRST);
});

describe('a clone that falls behind its cluster', { timeout: 300_000 }, () => {
  let inside: OperatorWorld;
  const synced = (commit: string) =>
    inside.withKubernetes(({ objects }) =>
      objects.merge(SOURCE, { metadata: { annotations: { 'simulated/commit': commit } } }),
    );
  const certManager = async () =>
    (await inside.withKubernetes(({ objects }) => readHelmHistory(objects, CERT_MANAGER))).at(-1);

  /** As helm-controller does, which adds the digest of an OCI chart to its version. */
  const upgraded = async (version: string, config: object) => {
    const { record = {}, revision = 0 } = (await certManager()) ?? {};
    const next = merge(record, { version: revision + 1, chart: { metadata: { version: `${version}+0a1b2c3d4e5f` } } });
    await install(inside, [encodeHelmRelease({ ...next, config })]);
  };
  const verdict = async (clone = laptop, options: ChainOptions = {}) => {
    const { plan } = await dryRun(await inClone(clone, { inside, ...options }));
    return [
      ...plan.findings.filter(({ rule }) => rule.startsWith('checkout-')).map(({ message }) => message),
      ...(plan.consents ?? []).filter(({ subject }) => subject === 'bootstrap-check').map(() => 'STOP'),
    ];
  };
  const missingItems = async (keys = KEYS, helmfile = '') => {
    const { cluster } = await chainWorld(keys, { inside, helmfile });
    const files = await readCheckout(laptop.folder);
    const local = { readRepository: async () => files, gitHistory: gitHistories({ cwd: laptop.folder, env: ENV }) };
    return inside.withKubernetes(({ objects }) =>
      findMissingChainItems(cluster, { ...local, server: objects }, signal),
    );
  };

  beforeAll(async () => {
    inside = await inClone(laptop);
  });

  test('a saved plan outlives a commit that leaves the chain alone, but no other version', async () => {
    const { plan: expected } = await inside.plan();
    const apply = async () => (await inClone(laptop, { inside })).using((one) => one.apply({ expected }, signal));
    laptop.write(helmRelease('cert-manager', 'cert-manager', {}, '1.19.0'));
    const edited = await inClone(laptop, { inside });
    expect(shownCharts(edited, await edited.plan())).toEqual([expect.stringContaining('with uncommitted changes: ')]);
    expect(await apply()).toMatchObject({ message: expect.stringContaining('git/crds-cert-manager has changed') });

    laptop.git('checkout', '--', '.');
    server.commit({ 'README.md': 'Hello' });
    laptop.git('pull', '--quiet');

    expect(await apply()).toMatchObject({ exit: 0 });
  });

  test('a clone that is ahead has a plan without findings, and may rebuild the cluster', async () => {
    await synced(FIRST);
    const { plan } = await (await inClone(laptop, { inside })).plan();

    expect([plan.steps, plan.findings]).toEqual([[], []]);
    expect(await verdict()).toEqual([]);
    expect(await missingItems()).toEqual([]);
  });

  test('the doctor names an item that the checkout lacks, with the file that lists it', async () => {
    const keys = KEYS.replace('releases: [', 'releases: [{ helmfile: helmfile.yaml }, reloader, ');

    expect(await missingItems(keys, 'releases: [{ name: spegel }]')).toEqual([
      { name: 'spegel', listedIn: 'helmfile.yaml', lacking: 'the checkout' },
      { name: 'reloader', listedIn: expect.stringMatching(/^cluster\.yaml:\d+$/), lacking: 'the checkout' },
    ]);

    const { plan } = await dryRun(await inClone(laptop, { inside, helmfile: 'releases: [{ name: spegel }]' }, keys));
    expect(plan.findings.filter(({ message }) => message.includes('spegel'))).toMatchObject([
      { message: expect.stringContaining('spegel, which helmfile.yaml lists, cannot be installed') },
    ]);
  });

  test('the doctor does not take a file that it cannot read for a missing one', async () => {
    laptop.write({
      'apps/kube-system/spegel/release.yaml': 'apiVersion: helm.toolkit.fluxcd.io/v2\nkind: [HelmRelease\n',
    });
    const missing = await missingItems(KEYS.replace('releases: [', 'releases: [spegel, '));
    laptop.git('clean', '--quiet', '--force', '-d');

    expect(missing).toEqual([]);
  });

  test('a commit that changes only an application stops nothing', async () => {
    await synced(server.commit({ 'apps/web.yaml': 'replicas: 2' }));
    await upgraded('1.20.5', {});

    expect(await verdict()).toEqual([
      expect.stringMatching(/^the checkout \.\/ lacks commit .* Ichor found no difference between its bootstrap chain/),
    ]);
  });

  test('an empty plan and its run say that the clone is behind, unless it cannot be compared', async () => {
    const world = await inClone(laptop, { inside });
    const lack = expect.stringContaining(`lacks commit ${shortCommit(server.git('rev-parse', 'HEAD'))}`);
    const pull = expect.stringContaining('git pull');

    const previewed = await world.plan();

    expect(previewed.plan).toMatchObject({
      steps: [],
      findings: [{ rule: 'checkout-behind', severity: 'notice', message: lack, hint: pull }],
    });
    expect(emptyPlanText({ ...previewed, cluster: world.cluster })).toContain('The checkout is behind');
    expect(await world.apply()).toMatchObject({ exit: 0, message: lack, hint: pull });
    expect((await (await inClone(shallow, { inside })).plan()).plan.findings).toEqual([]);
  });

  test('a comparison that fails stops the rebuild, although nothing is seen to differ', async () => {
    const files = await readCheckout(laptop.folder);
    const readFile = () => Promise.reject(new Error('the disk does not answer'));
    const options = { addonSources: { readRepository: async () => files, readFile } };

    const [message] = await verdict(laptop, options);
    // The unreadable file stops the run by itself, unless that is accepted.
    const keys = `${KEYS}accept: [{ rule: bootstrap-fails, reason: a test }]`;
    const { plan } = await dryRun(await inClone(laptop, { inside, ...options }, keys));

    expect(message).toMatch(/from the cluster: not all of it could be compared \(the disk does not answer\)$/);
    expect(plan.consents).toContainEqual(
      expect.objectContaining({ need: 'required', loss: expect.stringContaining('from an outdated checkout') }),
    );
  });

  test('other values or another Secret stop the rebuild', async () => {
    const secret = { apiVersion: 'v1', plural: 'secrets', namespace: 'flux-system', name: 'settings' };
    await synced(server.commit(helmRelease('cert-manager', 'cert-manager', { replicas: 2 })));
    await upgraded('1.20.5', { replicas: 2 });
    await inside.withKubernetes(({ objects }) => objects.merge(secret, { data: { ZONE: btoa('new.example') } }));

    expect(await verdict()).toEqual([
      expect.stringMatching(/: the Secret flux-system\/settings has other values; cert-manager has other values$/),
      'STOP',
    ]);
  });

  test('a bump stops the rebuild before any change, also after a fetch, unless it is confirmed', async () => {
    const bump = server.commit(helmRelease('cert-manager', 'cert-manager', {}, '1.21.0'));
    await synced(bump);
    await upgraded('1.21.0', {});
    const world = await inClone(laptop, { inside, confirmed: [WIPE] });
    const before = world.changes();

    expect(await rebuild(world)).toMatchObject({
      exit: 4,
      message: expect.stringContaining('from an outdated checkout'),
      hint: expect.stringContaining('git pull'),
    });
    expect(world.changes()).toEqual(before);

    laptop.git('fetch', '--quiet');
    const { plan } = await dryRun(await inClone(laptop, { inside, confirmed: [WIPE, 'skip:bootstrap-check'] }));

    expect(await verdict()).toEqual([
      expect.stringMatching(
        `has not merged commit ${shortCommit(bump)}.*; cert-manager is 1.20.5 there, but 1.21.0 runs$`,
      ),
      'STOP',
    ]);
    expect(plan.findings.map(({ rule }) => rule)).not.toContain('would-be-refused');
  });

  test('a shallow clone and a cluster without its API only get a warning', async () => {
    expect(await verdict(shallow)).toEqual([expect.stringMatching(/^Ichor cannot tell .*: the clone is shallow$/)]);
    expect(await verdict(laptop, { isWithoutKubernetes: true })).toEqual([
      expect.stringMatching(/^Ichor cannot tell .*: the cluster does not report/),
    ]);
  });

  test('while the checkout is behind, the doctor asks the cluster which releases are left', async () => {
    const keys = KEYS.replace('flux-instance]', 'flux-instance, spegel, reloader]');
    const names = ['cilium', 'coredns', 'cert-manager', 'flux-operator', 'flux-instance', 'reloader'];
    const releases = names.map((name) => ({
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name, namespace: 'flux-system' },
    }));
    await install(inside, releases);

    expect(await missingItems(keys)).toMatchObject([{ name: 'spegel', lacking: 'the synced cluster' }]);
  });

  test('after a pull, the rebuild shows and installs the new version', async () => {
    laptop.git('pull', '--quiet');
    const world = await inClone(laptop, { inside, confirmed: [WIPE] });
    const head = shortCommit(laptop.git('rev-parse', 'HEAD'));
    expect(shownCharts(world, await dryRun(world))).toEqual([
      expect.stringMatching(`^from commit ${head} in ./: .*, cert-manager 1.21.0, `),
    ]);

    expect(await rebuild(world)).toMatchObject({ exit: 0 });
    expect(await certManager()).toMatchObject({ version: '1.21.0', revision: 1 });
  });
});
