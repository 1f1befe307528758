/** What a user is told about a cluster that Flux or Argo CD runs: in a run, a plan, `status`, the alerts and the web view. */
import { beforeAll, describe, expect, test } from 'vitest';
import { addonRows } from '../../../src/app/views/addons.ts';
import { syncRows } from '../../../src/app/views/gitops.ts';
import type { Fields } from '../../../src/base/record.ts';
import type { Manifest } from '../../../src/kubernetes/port.ts';
import { servedKinds } from '../../../src/sim/cluster/custom-kinds.ts';
import { write } from '../../../src/sim/cluster/written-objects.ts';
import { CHAIN, chainWorld } from '../../support/chain-repository.ts';
import type { OperatorWorld } from '../../support/example-world.ts';
import { object, ofFlux, prerequisites, takeOver, updateAs } from '../../support/foreign-addons.ts';
import { watchedFleet } from '../../support/watched-fleet.ts';

const COMMIT = { annotations: { 'simulated/commit': '1a2b3c4'.padEnd(40, '0') } };
const IN_GIT = ofFlux('kustomize', 'flux-system');
const CILIUM = { apiVersion: 'apps/v1', plural: 'daemonsets', namespace: 'kube-system', name: 'cilium' };
const CERT_MANAGER = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'cert-manager', name: 'cert-manager' };

describe('after the hand-over of a chain', { timeout: 300_000 }, () => {
  let inside: OperatorWorld;
  const rows = async () => addonRows((await inside.plan()).observation).filter(({ owner }) => owner.startsWith('Flux'));

  beforeAll(async () => {
    inside = await chainWorld(CHAIN);
    await inside.apply();
    await takeOver(inside, 'kube-system/cilium', [CILIUM]);
    await takeOver(inside, 'cert-manager/cert-manager', [CERT_MANAGER]);
  }, 300_000);

  test('the plan is empty, and the add-on rows say that the releases are ready', async () => {
    expect((await inside.plan()).plan.steps).toEqual([]);
    expect((await rows()).map(({ state }) => state)).toEqual(['ready', 'ready']);
  });

  test('a run ends without a warning while Flux is still installing', async () => {
    inside.put(
      '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps',
      object('Kustomization flux-system/apps', { spec: {} }, IN_GIT),
    );

    expect(await inside.apply()).toMatchObject({
      exit: 0,
      message: 'home is up; Flux is still installing: 1 of 2 in sync',
      causes: [],
    });
  });

  test('the chain is not rendered while the API of the running cluster does not answer', async () => {
    let renders = 0;
    const template = async () => `# ${(renders += 1)}`;
    await (await chainWorld(CHAIN, { inside, isWithoutKubernetes: true, addonSources: { template } })).plan();

    expect(renders).toBe(0);
  });

  test("Flux' rollout of the CNI shows in its row, and is no step of a plan", async () => {
    updateAs(inside, 'helm-controller', CILIUM, { metadata: { annotations: { 'simulated/crashes': 'true' } } });

    expect((await inside.plan()).plan.steps).toEqual([]);
    expect((await rows()).map(({ name, state }) => `${name}: ${state}`)).toContain('cni: not ready');
  });
});

test("Argo CD's commit is shown, and a later Application that is still syncing is no warning", async () => {
  const world = await chainWorld('gitops: { argocd: { repo: "https://git.example/ops", revision: main } }', {
    cni: 'flannel',
    hasTalosDns: true,
  });
  await world.apply();
  const root = { apiVersion: 'argoproj.io/v1alpha1', plural: 'applications', namespace: 'argocd', name: 'cluster' };
  updateAs(world, 'test', root, { metadata: COMMIT });
  const spec = { syncPolicy: { automated: {} } };
  world.put(
    '/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/web',
    object('Application argocd/web', { spec }),
  );
  const { observation, conditions, causes } = await world.status();

  expect(syncRows(observation)).toEqual([
    { tool: 'Argo CD', source: 'https://git.example/ops', synced: 'main@1a2b3c4' },
  ]);
  expect(conditions.find(({ name }) => name === 'gitops')?.message).toBe('Argo CD is still installing: 1 of 2 in sync');
  expect(causes).toEqual([]);
}, 300_000);

async function fluxFleet() {
  const fleet = await watchedFleet({ home: 4 });
  fleet.write('clusters/home.yaml', `${fleet.texts['home']}gitops: { flux: { repo: https://git.example/ops } }\n`);
  const ichor = async (words: string): Promise<string> => {
    const lines: string[] = [];
    await fleet.start(`${words} -f clusters/home.yaml`, { onLine: (line) => lines.push(line) }).ended();
    return lines.join('\n');
  };
  await ichor('apply --yes');
  const simulation = fleet.simulation('home');
  const merge = async (...manifests: readonly Manifest[]): Promise<void> => {
    for (const one of manifests) {
      const kinds = Object.values(simulation.world().clusters).flatMap((own) => servedKinds(own, fleet.clock.now()));
      const kind = kinds.find((own) => own.kind === one.kind);
      if (kind === undefined) throw new Error(`the cluster has no kind ${one.kind}`);

      const body = JSON.stringify(one);
      simulation.act('node-0', (turn) =>
        write(turn, { ...one.metadata, kind }, { how: 'merge', manager: 'test', body }),
      );
    }
    await fleet.clock.pass(40_000);
  };

  return { ...fleet, ichor, merge };
}

const release = (name: string, failure: string | null, spec: Fields = {}): Manifest =>
  object(`HelmRelease default/${name}`, { spec }, { annotations: { 'simulated/failure': failure } });

test('each failed object is named with its cause and has its own alert, and a suspended one has none', async () => {
  const { ichor, merge, ...fleet } = await fluxFleet();
  await merge(
    ...prerequisites(release('echo', null)),
    object('GitRepository flux-system/flux-system', {}, COMMIT),
    object('Kustomization default/parked', { spec: { suspend: true } }, IN_GIT),
  );
  const calm = await ichor('status');
  expect(calm).not.toContain('not in sync');
  expect(calm).toMatch(
    /^Flux: main@1a2b3c4 from https:\/\/git\.example\/ops\nSync is suspended for Kustomization default\/parked\.$/m,
  );

  const watch = await fleet.watch('--alert-after 0');
  await merge(release('db', 'no volume'), release('shop', null, { dependsOn: [{ name: 'db' }] }));
  await watch.looks('home', 2);
  await merge(release('echo', 'no image'));
  await watch.looks('home', 2);

  expect(fleet.receiver.told()).toEqual(
    ['db', 'echo'].map((name) => `firing home GitOpsNotInSync HelmRelease default/${name}`),
  );

  for (const said of [await ichor('status'), await ichor('doctor')]) {
    expect(said).toContain('default/db: no volume (this blocks 1 other object)');
    expect(said).toContain('default/echo: no image');
    expect(said).toContain('`kubectl -n default describe helmrelease/echo`');
  }

  const headers = { authorization: 'Bearer of-a-simulated-fleet' };
  const view = await fetch(`http://${watch.logged('listening')[0].listen}/api/clusters/home`, { headers });
  expect(await view.json()).toMatchObject({
    synced: [{ tool: 'Flux', synced: 'main@1a2b3c4' }],
    unsynced: ['failed', 'failed', 'blocked', 'suspended'].map((word) => ({ word })),
  });

  await merge(release('echo', null));
  await fleet.told('resolved home GitOpsNotInSync HelmRelease default/echo');
  expect(await watch.metrics()).toMatch(/^ichor_problem\{.*GitOpsNotInSync.*subject="HelmRelease default\/db".* 1$/m);
}, 300_000);

test("a wait for a workload names its pod's state and last log line", async () => {
  const { merge, ...fleet } = await fluxFleet();
  const template = { metadata: { annotations: { 'simulated/exits-with': 'open /data: no such file' } } };
  await merge(object('Deployment flux-system/kustomize-controller', { spec: { template } }));
  let wait: string | undefined;
  const onLine = (line: string): void => void (wait ??= line.includes('replicas are ready') ? line : undefined);
  const run = fleet.start('apply -f clusters/home.yaml --yes', { onLine });
  await fleet.clock.until(() => wait !== undefined || run.exit() !== undefined);
  await run.stop();

  expect(wait).toMatch(
    /pod kustomize-controller-\S+ on \S+ is in state CrashLoopBackOff; its last log line: .*no such file/,
  );
}, 300_000);

test("`status --verbose` and the web view show an application's URL", async () => {
  const { ichor, merge, ...fleet } = await fluxFleet();
  await merge({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'shop', namespace: 'default', labels: { 'ichor.dev/show-url': 'true' } },
    spec: { rules: [{ host: 'shop.test' }], tls: [{ hosts: ['shop.test'] }] },
  });

  const watch = await fleet.watch('--alert-after 0');
  await watch.looks('home', 1);
  const headers = { authorization: 'Bearer of-a-simulated-fleet' };
  const view = await fetch(`http://${watch.logged('listening')[0].listen}/api/clusters/home`, { headers });

  expect(await view.json()).toMatchObject({ applications: [{ name: 'shop', url: 'https://shop.test/' }] });
  expect(await ichor('status --verbose')).toMatch(/^ +shop +https:\/\/shop\.test\/$/m);
  expect(await ichor('status')).not.toContain('shop.test');
}, 300_000);
