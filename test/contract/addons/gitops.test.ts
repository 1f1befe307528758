/** The GitOps tool of the cluster file on simulated machines, as the user sees it. */
import { expect, test } from 'vitest';
import { outcomeOf } from '../../../src/lifecycle/core/step/step-kind.ts';
import type { AddonSources } from '../../../src/addons/sources.ts';
import { simulatedAddons } from '../../../src/app/runs/addon-sources.ts';
import { parseObjectPath } from '../../../src/sim/cluster/kinds.ts';
import { writeObject } from '../../../src/sim/cluster/written-objects.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';

const SPEC = `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: CNI }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
gitops: { TOOL }
`;

const withTool = (tool: string, cni = 'flannel', options?: WorldOptions): Promise<OperatorWorld> =>
  operatorWorld(SPEC.replace('TOOL', tool).replace('CNI', cni), options);

/** What a simulation has in the place of every secret, as a Secret holds it. */
const SAMPLE = Buffer.from('sample').toString('base64');
const REPOSITORY =
  'repo: https://git.example/home/ops, path: clusters/home, credentials: { username: git, password: { env: TOKEN } }';

const installedIn = (world: OperatorWorld): readonly Readonly<Record<string, unknown>>[] =>
  Object.values(Object.values(world.simulation.world().clusters)[0]?.kubernetes.written ?? {});

test('Argo CD is installed after the network, and the run ends after its first sync', async () => {
  const pulls = 'pullSecrets: { ghcr: { registry: ghcr.io, username: me, password: { env: GHCR } } }';
  const world = await withTool(
    `argocd: { version: "9.0.3", ${REPOSITORY}, labels: { tier: home }, ${pulls} }`,
    'cilium',
  );
  const result = await world.apply();
  const { plan } = await world.plan();
  const end = world.events.find((event) => event.kind === 'step-done' && event.step === 'install-addon/gitops');
  const installed = installedIn(world);

  expect(result.exit, result.message).toBe(0);
  expect(end).toMatchObject({
    evidence: expect.stringContaining('first sync was simulated'),
  });
  expect(result.outcomes.map(({ step }) => outcomeOf(step).next).join()).toContain('argocd-initial-admin-secret');
  expect(installed).toContainEqual(
    expect.objectContaining({
      kind: 'Application',
      spec: expect.objectContaining({
        syncPolicy: expect.objectContaining({ retry: expect.objectContaining({ limit: 5 }) }),
      }),
    }),
  );
  expect(installed).toContainEqual(
    expect.objectContaining({ kind: 'Secret', data: expect.objectContaining({ password: SAMPLE }) }),
  );

  const login = JSON.stringify({ auths: { 'ghcr.io': { username: 'me', password: atob(SAMPLE) } } });
  expect(installed).toContainEqual(
    expect.objectContaining({ type: 'kubernetes.io/dockerconfigjson', data: { '.dockerconfigjson': btoa(login) } }),
  );
  expect(JSON.stringify(world.events)).not.toContain(SAMPLE);
  expect(plan.steps).toEqual([]);
}, 600_000);

test('Flux is installed with the key for what SOPS has encrypted, and a second run has nothing to do', async () => {
  const world = await withTool(`flux: { ${REPOSITORY}, ageKey: { env: AGE } }`);
  const result = await world.apply();
  const { plan } = await world.plan();
  const installed = installedIn(world);

  expect(result.exit, result.message).toBe(0);
  expect(installed).toContainEqual(expect.objectContaining({ kind: 'Secret', data: { 'age.agekey': SAMPLE } }));
  expect(installed).toContainEqual(
    expect.objectContaining({
      kind: 'Kustomization',
      spec: expect.objectContaining({ prune: false, path: './clusters/home' }),
    }),
  );
  expect(plan.steps).toEqual([]);
}, 600_000);

test('a first sync that fails is reported with the reason of its source, by the run and by the health check', async () => {
  const world = await withTool('flux: { repo: https://git.invalid/ops }');
  const result = await world.apply();
  const reason = 'GitRepository flux-system/flux-system: failed to checkout and determine revision: lookup git.invalid';

  expect(result).toMatchObject({ exit: 5, message: expect.stringContaining(reason) });
  expect(result.conditions.find(({ name }) => name === 'gitops')?.message).toContain(reason);
  expect((await world.plan()).plan.steps.map(({ id }) => id)).toEqual(['install-addon/gitops']);
}, 600_000);

test('with `cni: none` it waits for the network that somebody else brings, and says so', async () => {
  const world = await withTool('flux: {}', 'none');
  const result = await world.apply();
  const { plan } = await world.plan();

  expect(result.exit, result.message).toBe(0);
  expect(plan.steps).toEqual([]);
  expect(plan.findings).toContainEqual(expect.objectContaining({ rule: 'waits-for-cni', severity: 'notice' }));
}, 600_000);

test('a tool that the file does not name any more is named, and goes after a confirmation', async () => {
  const before = await withTool('flux: { repo: https://git.example/home/ops }');
  await before.apply();

  const asked = await (await withTool('', 'flannel', { inside: before })).plan();
  const confirmed = await withTool('', 'flannel', { inside: before, confirmed: ['remove:addon/gitops'] });
  const result = await confirmed.apply();
  const { plan } = await confirmed.plan();
  const left = installedIn(confirmed)
    .filter(({ metadata }) => Object(metadata).namespace === 'flux-system')
    .map(({ kind }) => kind);

  expect(asked.plan.steps).toEqual([]);
  expect(asked.plan.findings).toContainEqual(
    expect.objectContaining({
      rule: 'leftover-addon',
      hint: expect.stringContaining('ichor apply --confirm remove:addon/gitops'),
    }),
  );
  expect(result.exit, result.message).toBe(0);
  expect(left).not.toContain('Deployment');
  expect(left).not.toContain('Kustomization');
  expect(plan).toMatchObject({ steps: [] });
  expect(plan.findings.filter(({ rule }) => rule === 'leftover-addon')).toEqual([]);
}, 600_000);

test('a tool that somebody else has installed is taken as it is, and another one beside it is refused', async () => {
  const bare = await withTool('');
  await bare.apply();
  const path = parseObjectPath('/apis/apps/v1/namespaces/gitops/statefulsets/openshift-gitops');
  const labels = { 'app.kubernetes.io/part-of': 'argocd', 'app.kubernetes.io/component': 'application-controller' };
  const spec = { replicas: 1, template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'c' }] } } };
  bare.simulation.act(
    'cp-1',
    (turn) => path && writeObject(turn, path, JSON.stringify({ metadata: { labels }, spec })),
  );
  await bare.clock.advance(60_000);

  const same = await (await withTool('argocd: {}', 'flannel', { inside: bare })).plan();
  const other = await (await withTool('flux: {}', 'flannel', { inside: bare })).apply();

  expect(same.plan.steps).toEqual([]);
  expect(other).toMatchObject({
    exit: 4,
    message: expect.stringContaining(
      'synced by argocd (StatefulSet gitops/openshift-gitops, of somebody else (kubectl))',
    ),
  });
}, 600_000);

test('a new cluster gets the Secrets that were saved before GitOps starts', async () => {
  const text = `${SPEC.replace('TOOL', 'flux: {}').replace('CNI', 'cilium')}keep: { secrets: [sealed-secrets/*] }\n`;
  const world = await operatorWorld({ text, files: { 'kept.sops.yaml': 'kind: List' } });
  const { plan } = await world.plan();
  const before = (id: string) => plan.steps.find((step) => step.id === id)?.waitsFor;

  expect(before('install-addon/kept-secrets')).toEqual(['kubernetes-api']);
  expect(before('install-addon/gitops')).toContain('install-addon/kept-secrets');
}, 600_000);

const CILIUM_IN_GIT = `
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: cilium }
spec: { url: https://helm.cilium.io }
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: cilium, namespace: kube-system }
spec:
  chart: { spec: { chart: cilium, version: 1.19.6, sourceRef: { kind: HelmRepository, name: cilium } } }
  values: { cluster: { name: home }, securityContext: { privileged: true } }
`;

test('the CNI is installed as Git holds it, and from then on Git changes it', async () => {
  const orders: unknown[] = [];
  const helm: AddonSources['helm'] = (command, ...rest) => {
    orders.push(command.source);
    return simulatedAddons.helm(command, ...rest);
  };
  const held = (text: string): Partial<AddonSources> => ({
    helm,
    readRepository: async () => new Map([['apps/cilium.yaml', text]]),
  });
  const tool = `flux: { ${REPOSITORY} }`;
  const world = await withTool(tool, 'cilium', { addonSources: held(CILIUM_IN_GIT) });
  const before = await world.plan();
  const result = await world.apply();
  const changed = held(CILIUM_IN_GIT.replace('1.19.6', '1.20.0'));
  const after = await (await withTool(tool, 'cilium', { inside: world, addonSources: changed })).plan();

  expect(before.plan.steps.find(({ id }) => id === 'install-addon/cni')?.reason.fact).toBe(
    'the add-ons of the cluster could not be read; version 1.19.6 and the values come from Git: HelmRelease cilium (apps/cilium.yaml)',
  );
  expect(result.exit, result.message).toBe(0);
  expect(orders[0]).toMatchObject({
    chart: 'cilium',
    version: '1.19.6',
    release: 'cilium',
    values: { cluster: { name: 'home' } },
  });
  expect(after.plan.steps).toEqual([]);
}, 600_000);

test('a repository that cannot be read is told, and the CNI is installed as the file says', async () => {
  const readRepository = async (): Promise<never> => Promise.reject(new Error('git could not fetch it'));
  const world = await withTool(`flux: { ${REPOSITORY} }`, 'cilium', { addonSources: { readRepository } });
  const { plan } = await world.plan();

  expect(plan.findings).toContainEqual(
    expect.objectContaining({ rule: 'cni-not-from-git', message: expect.stringContaining('git could not fetch it') }),
  );
  expect(plan.steps.map(({ id }) => id)).toContain('install-addon/cni');
}, 600_000);
