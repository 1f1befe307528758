/** A cluster that Argo CD runs. The tests of each group use one cluster in sequence. */
import { beforeAll, describe, expect, test } from 'vitest';
import type { Fields } from '../../../src/base/record.ts';
import { addonState } from '../../../src/lifecycle/add-ons/addon-state.ts';
import { chainWorld, type ChainOptions } from '../../support/chain-repository.ts';
import type { OperatorWorld } from '../../support/example-world.ts';
import { install, object, ofArgoCd, updateAs, workload } from '../../support/foreign-addons.ts';
import { readManifests } from '../../../src/kubernetes/addons/manifests.ts';
import { argoCdStandIn } from '../../../src/sim/cluster/stand-ins.ts';
import { outcomeOf } from '../../../src/lifecycle/core/step/step-kind.ts';
import { operations } from '../../../src/lifecycle/subjects.ts';

const ROOT = { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications', namespace: 'argocd', name: 'cluster' };
const DEPLOYMENTS = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'argocd' };

const open = (keys = '', options: ChainOptions = {}) =>
  chainWorld(`gitops: { argocd: { repo: "https://git.example/ops", ${keys} } }`, {
    cni: 'flannel',
    hasTalosDns: true,
    ...options,
  });

describe('a failure is named in the diagnosis and in the line of a wait', { timeout: 300_000 }, () => {
  let world: OperatorWorld;
  const annotate = (annotations: Fields, address = ROOT) =>
    updateAs(world, 'test', address, { metadata: { annotations } });
  const reports = async () => {
    const { causes, observation } = await world.status();
    const own = causes.filter(({ rule }) => rule === 'gitops-not-in-sync');
    const waits = addonState('gitops', observation).installed?.unsynced ?? [];
    return [...own.map(({ evidence, remedy }) => `${evidence[0]} ${remedy}`), ...waits];
  };
  const inBoth = (pattern: RegExp) => [expect.stringMatching(pattern), expect.stringMatching(pattern)];

  beforeAll(async () => {
    world = await open();
    await world.apply();
  }, 300_000);

  test.each([
    ['simulated/failure', 'replicas: Invalid value', /is retried: Deployment .*replicas: Invalid value/],
    ['simulated/unknown-kind', 'ServiceMonitor', /is retried: .*could not find ServiceMonitor/],
  ])('a retried sync with %s', async (key, value, pattern) => {
    annotate({ [key]: value });

    expect(await reports()).toEqual(inBoth(pattern));
    annotate({ [key]: null });
  });

  test('retries of an older commit, which the printed patch ends', async () => {
    annotate({ 'simulated/failure': 'invalid', 'simulated/failed-commit': 'a'.repeat(40) });
    const said = await reports();
    expect(said).toEqual(inBoth(/older commit aaaaaaa.*kubectl -n argocd patch applications.argoproj.io\/cluster/));

    updateAs(world, 'kubectl', ROOT, JSON.parse(/\{.*\}/.exec(said[0] ?? '')?.[0] ?? ''));

    expect(await reports()).toEqual([]);
  });

  test('a broken ApplicationSet, whose parent is no second fault', async () => {
    const set = { ...ROOT, plural: 'applicationsets', name: 'addons' };
    await install(world, [object('ApplicationSet argocd/addons', { spec: {} }, ofArgoCd('cluster'))]);
    annotate({ 'simulated/failure': 'map has no entry' }, set);

    expect(await reports()).toEqual(inBoth(/ApplicationSet argocd\/addons: map has no entry/));
    annotate({ 'simulated/failure': null }, set);
  });

  test('the workload of a degraded Application', async () => {
    await install(
      world,
      ['db', 'shop'].map((name) => workload(`Deployment web/${name}`, '1', ofArgoCd('cluster'))),
    );
    const template = { metadata: { annotations: { 'simulated/exits-with': 'no such file' } } };
    updateAs(world, 'test', { ...DEPLOYMENTS, namespace: 'web', name: 'shop' }, { spec: { template } });
    await world.clock.advance(600_000);

    expect(await reports()).toEqual(inBoth(/health Degraded: Deployment web\/shop: /));
  });
});

async function workloadNames(world: OperatorWorld): Promise<readonly string[]> {
  const all = await world.withKubernetes(({ objects }) => objects.list(DEPLOYMENTS));
  return all.map(({ metadata }) => metadata.name).toSorted();
}

async function rebuildWarnings(keys: string, inside: OperatorWorld): Promise<readonly string[]> {
  const world = await open(keys, { inside });
  const { plan } = await world.using((run) => run.preview(operations.rebuildAll(), AbortSignal.any([])));
  return plan.findings.filter(({ rule }) => rule === 'rebuild-other-release').map(({ message }) => message);
}

test.each([
  ['', 'argocd'],
  ['release: argo-cd', 'argo-cd-argocd'],
])(
  'a release that was installed with %j keeps its names',
  async (first, prefix) => {
    const inside = await open(first);
    await inside.apply();
    expect(await rebuildWarnings('', inside)).toHaveLength(first === '' ? 0 : 1);

    for (const [index, key] of ['release: other,', ''].entries()) {
      const { plan } = await (await open(`${key} ${index === 0 ? '' : 'values: { a: 0 }'}`, { inside })).plan();
      expect(plan.steps).toEqual([]);
      expect(plan.findings.some(({ message }) => message.includes('keeps that name'))).toBe(key !== '');

      expect(await (await open(`${key} values: { a: ${index} }`, { inside })).apply()).toMatchObject({ exit: 0 });
      expect(await workloadNames(inside)).toEqual([`${prefix}-application-controller`, `${prefix}-server`]);
    }
  },
  300_000,
);

/** Runs `kubectl -n argocd delete …`. */
function runDelete(world: OperatorWorld, argv: readonly string[]): Promise<void> {
  const words = argv.slice(4);
  const [kinds = '', flag, labelSelector = ''] = words;
  const selections =
    flag === '-l'
      ? kinds.split(',').map((kind) => ({
          ...(kind === 'ingress'
            ? { apiVersion: 'networking.k8s.io/v1', plural: 'ingresses' }
            : { apiVersion: 'v1', plural: `${kind}s` }),
          namespace: 'argocd',
        }))
      : [DEPLOYMENTS];

  return world.withKubernetes(async ({ objects }) => {
    for (const place of selections)
      for (const { metadata } of await objects.list({ ...place, ...(flag === '-l' && { labelSelector }) }))
        if (flag === '-l' || words.includes(`deployment/${metadata.name}`))
          await objects.remove({ ...place, name: metadata.name }, metadata.uid);
  });
}

test('a second Argo CD from Git is reported, and the cure leaves one with an empty plan', async () => {
  const inside = await open();
  await inside.apply();
  const chart = readManifests(argoCdStandIn('argo-cd', 'argocd', {}), 'the chart').filter(
    ({ metadata }) => metadata.namespace,
  );

  for (const one of chart) {
    const address = {
      ...DEPLOYMENTS,
      apiVersion: one.apiVersion,
      plural: `${one.kind.toLowerCase()}s`,
      name: one.metadata.name,
    };
    const tracked = { ...one, metadata: { ...ofArgoCd('cluster'), ...one.metadata } };
    await inside.withKubernetes(({ objects }) =>
      objects.apply(address, tracked, { manager: 'argocd-controller', force: true }),
    );
  }

  await inside.clock.advance(120_000);

  const cause = (await inside.status()).causes.find(({ rule }) => rule === 'second-argocd');
  for (const words of ['second Argo CD', '/argocd-application-controller', '/argo-cd-argocd-application-controller'])
    expect(cause?.summary).toContain(words);
  expect(await rebuildWarnings('', inside)).toEqual([expect.stringContaining('argocd, but the release argo-cd runs')]);
  expect(await rebuildWarnings('release: argo-cd', inside)).toEqual([]);

  for (const { argv } of cause?.commands ?? []) await runDelete(inside, argv);

  expect(await workloadNames(inside)).toEqual(['argo-cd-argocd-application-controller', 'argo-cd-argocd-server']);
  expect((await inside.status()).causes).toEqual([]);
  for (const key of ['', 'release: argo-cd'])
    expect((await (await open(key, { inside })).plan()).plan.steps).toEqual([]);
  const { plan } = await (await open('release: other', { inside, confirmed: ['adopt:addon/gitops'] })).plan();
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'other-gitops', severity: 'error' }));
}, 300_000);

test('the run that finishes an interrupted install says how to open the UI', async () => {
  const stop = new AbortController();
  const inside: OperatorWorld = await open('', {
    onEvent(event) {
      if (event.step !== 'install-addon/gitops' || event.kind !== 'step-progress' || event.message !== 'accepted')
        return;
      updateAs(inside, 'test', ROOT, { metadata: { annotations: { 'simulated/revoked': 'true' } } });
      stop.abort();
    },
  });
  await inside.apply(stop.signal);

  const { plan } = await (await open('path: corrected', { inside })).plan();

  expect(plan.steps.map((step) => outcomeOf(step).next)).toContainEqual(expect.stringContaining('port-forward'));
}, 300_000);
