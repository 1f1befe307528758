/**
 * Budgets that Argo CD and Flux manage: a stand-in of both puts everything back every ten seconds, at each level that is not paused. Neither was ever
 * seen itself.
 */
import { beforeAll, expect, test } from 'vitest';
import { createInProcessKubernetesConnector } from '../../../src/kubernetes/in-process.ts';
import type { KubernetesSession, LiveObject, Manifest, ManifestMetadata } from '../../../src/kubernetes/port.ts';
import { createInProcessNetwork } from '../../../src/sim/transports/in-process.ts';
import { operatorWorld, type OperatorWorld, operationOf } from '../../support/example-world.ts';
import type { RunResult } from '../../../src/lifecycle/core/runner/operation.ts';

const ARGO = 'argoproj.io/v1alpha1';
const KUSTOMIZE = 'kustomize.toolkit.fluxcd.io/v1';
const HELM = 'helm.toolkit.fluxcd.io/v2';
const PLURALS: Readonly<Record<string, string>> = {
  Application: 'applications',
  ApplicationSet: 'applicationsets',
  Kustomization: 'kustomizations',
  HelmRelease: 'helmreleases',
  PodDisruptionBudget: 'poddisruptionbudgets',
};

let home: OperatorWorld;
let session: KubernetesSession;

/** An object as Git has it, who applies it, and whether that one is at work. */
interface Managed {
  readonly manager: string;
  readonly by: Manifest | undefined;
  readonly object: Manifest;
}

type Marks = Omit<Partial<ManifestMetadata>, 'name' | 'namespace'>;

function manifest(apiVersion: string, kind: string, name: string, { spec, ...marks }: Marks): Manifest {
  return { apiVersion, kind, metadata: { name, namespace: 'default', ...marks }, spec };
}

const budget = (app: string, marks: Marks): Manifest =>
  manifest('policy/v1', 'PodDisruptionBudget', app, {
    ...marks,
    spec: { minAvailable: 2, selector: { matchLabels: { app } } },
  });
const tracked = (by: string) => ({ annotations: { 'argocd.argoproj.io/tracking-id': `${by}:x/y:default/z` } });
const fluxMarks = (controller: string, name: string) => ({
  labels: {
    [`${controller}.toolkit.fluxcd.io/name`]: name,
    [`${controller}.toolkit.fluxcd.io/namespace`]: 'default',
  },
});

const root = manifest(ARGO, 'Application', 'root', {
  ...tracked('root'),
  spec: { project: 'default', syncPolicy: { automated: { selfHeal: true } } },
});
const set = manifest(ARGO, 'ApplicationSet', 'apps', { ...tracked('root'), spec: { generators: [] } });
const db = manifest(ARGO, 'Application', 'db', {
  ownerReferences: [{ apiVersion: ARGO, kind: 'ApplicationSet', name: 'apps', uid: 'u' }],
  spec: { project: 'default', syncPolicy: { automated: { prune: true, selfHeal: true }, syncOptions: ['A=b'] } },
});
const top = manifest(KUSTOMIZE, 'Kustomization', 'top', {
  ...fluxMarks('kustomize', 'top'),
  spec: { interval: '10s', suspend: false },
});
const release = manifest(HELM, 'HelmRelease', 'queue', {
  ...fluxMarks('kustomize', 'top'),
  spec: { interval: '10s', suspend: false },
});

const GIT: readonly Managed[] = [
  { manager: 'argocd-controller', by: root, object: root },
  { manager: 'argocd-controller', by: root, object: set },
  { manager: 'argocd-applicationset-controller', by: set, object: db },
  { manager: 'argocd-controller', by: db, object: budget('db', tracked('db')) },
  { manager: 'kustomize-controller', by: top, object: top },
  { manager: 'kustomize-controller', by: top, object: release },
  { manager: 'helm-controller', by: release, object: budget('queue', fluxMarks('helm', 'queue')) },
];

const placeOf = ({ apiVersion, kind, metadata: { name } }: Manifest) => ({
  apiVersion,
  plural: PLURALS[kind] ?? '',
  namespace: 'default',
  name,
});

function isAtWork(object: LiveObject | undefined): boolean {
  const spec: unknown = object?.['spec'];
  const text = JSON.stringify(spec);
  return object?.kind === 'Application'
    ? text.includes('"automated"')
    : !/"suspend":true|"applicationsSync":"create-only"/.test(text);
}

async function sync(isFirst = false): Promise<void> {
  for (const { manager, by, object } of GIT) {
    if (!isFirst && (by === undefined || !isAtWork(await session.objects.get(placeOf(by))))) continue;
    await session.objects.apply(placeOf(object), object, { manager, force: true });
  }
}

const all = (): Promise<readonly (LiveObject | undefined)[]> =>
  home.clock.run(Promise.all(GIT.map(({ object }) => session.objects.get(placeOf(object)))));
const contents = (objects: readonly (LiveObject | undefined)[]) =>
  objects.map((object) => [object?.metadata.name, object?.['spec'], object?.metadata.annotations ?? {}]);

beforeAll(async () => {
  home = await operatorWorld({ controlPlanes: 1, workers: 2 });
  await home.apply();
  session = createInProcessKubernetesConnector(home.clock, createInProcessNetwork(home.simulation)).connect(
    { host: '10.0.4.101', port: 6443 },
    home.kubernetesCredentials,
  );

  for (const { apiVersion, kind } of [root, set, top, release]) {
    const [group = '', version = ''] = apiVersion.split('/');
    const plural = PLURALS[kind] ?? '';
    const name = `${plural}.${group}`;
    const definition = {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name },
      spec: { group, scope: 'Namespaced', names: { plural, kind }, versions: [{ name: version, served: true }] },
    };
    const place = { apiVersion: 'apiextensions.k8s.io/v1', plural: 'customresourcedefinitions', name };
    await home.clock.run(session.objects.apply(place, definition, { manager: 'test', force: true }));
  }

  for (const app of ['db', 'queue']) {
    const template = { metadata: { labels: { app } }, spec: { containers: [{ name: 'a', image: 'example.org/a:1' }] } };
    const spec = { replicas: 2, selector: { matchLabels: { app } }, template };
    const object = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: app, namespace: 'default' }, spec };
    const place = { apiVersion: 'apps/v1', plural: 'deployments', namespace: 'default', name: app };
    await home.clock.run(session.objects.apply(place, object, { manager: 'test', force: true }));
  }

  await home.clock.advance(5_000);
  await home.clock.run(sync(true));
  const again = (): void => {
    void sync()
      .catch(() => {})
      .then(() => home.clock.setTimer(10_000, again));
  };
  home.clock.setTimer(10_000, again);
});

async function reboot(signal = new AbortController().signal): Promise<RunResult> {
  const confirmed = ['suspend:budget/default/db', 'suspend:budget/default/queue'];
  const sure = await operatorWorld({ controlPlanes: 1, workers: 2 }, { inside: home, confirmed });
  const work = { verb: 'reboot', node: 'w-1' } as const;
  return sure.using((opened) => opened.run(operationOf(work), {}, signal));
}

test('GitOps is paused at every level while the budgets are out, and then all is as before', async () => {
  const before = await all();

  const result = await reboot();

  expect(result.exit, result.message).toBe(0);
  expect(contents(await all())).toEqual(contents(before));
});

test('after a stopped run, and by the next run after a killed one, all is as before', async () => {
  const before = await all();
  const stop = new AbortController();
  let left: readonly (LiveObject | undefined)[] = [];
  const off = home.simulation.onChange(() => {
    const nodes = Object.values(home.simulation.world().clusters)[0]?.kubernetes.nodes ?? {};
    if (nodes['w-1']?.unschedulable === true) home.clock.setTimer(1_000, () => stop.abort());
  });
  const stopped = await reboot(stop.signal);
  off();
  const afterStop = contents(await all());

  // What a killed run leaves behind.
  const annotations = { 'ichor.dev/paused-sync': 'false', 'ichor.dev/paused-by': '`ichor apply` (run r)' };
  await home.clock.run(session.objects.merge(placeOf(top), { metadata: { annotations }, spec: { suspend: true } }));
  left = await all();
  const next = await home.apply();

  expect(stopped.exit).toBe(130);
  expect(afterStop).toEqual(contents(before));
  expect(contents(left)).not.toEqual(contents(before));
  expect(next.exit, next.message).toBe(0);
  expect(contents(await all())).toEqual(contents(before));
});
