/** Add-ons after their first day, through whole runs on simulated machines. */
import { expect, test } from 'vitest';
import { IchorError } from '../../../src/base/errors.ts';
import { map } from '../../../src/kubernetes/objects.ts';
import { unattendedSubplan } from '../../../src/lifecycle/core/plan/unattended.ts';
import { valueOf } from '../../../src/observe/facts/observation.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';
import { withoutPrecautions } from '../../../src/lifecycle/core/plan/plan.ts';

const fileWith = (cni: string, rest = ''): string => `
ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.34.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: ${cni} }
scheduling: true
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
${rest}`;
const cilium = (version: string, rest = ''): string => fileWith(`{ cilium: { version: "${version}" } }`, rest);
const flux = (password = '{ env: TOKEN }'): string =>
  fileWith(
    'flannel',
    `gitops: { flux: { repo: https://git.example/ops, credentials: { username: git, password: ${password} } } }`,
  );
const token = (value: string): WorldOptions => ({ addonSources: { secret: async () => value } });

async function applied(text: string, options?: WorldOptions): Promise<OperatorWorld> {
  const world = await operatorWorld(text, options);
  const { exit, message } = await world.apply();
  expect(exit, message).toBe(0);
  return world;
}

async function planned(text: string, options: WorldOptions): Promise<readonly unknown[]> {
  const { plan } = await (await operatorWorld(text, options)).plan();
  const rules = plan.findings.map(({ rule }) => rule).filter((rule) => rule.startsWith('addon-'));
  return [...withoutPrecautions(plan.steps).flatMap(({ id, args }) => args['changes'] ?? id), ...rules];
}

test('Cilium goes one minor at a time, back only with a consent, and unattended only in a window', async () => {
  const inside = await applied(cilium('1.19.6'));
  const refused = async (version: string) => (await operatorWorld(cilium(version), { inside })).apply();
  const unattended = async (hours: readonly number[]) => {
    const times = hours.map((hour) => new Date(inside.clock.now() + hour * 3_600_000).toISOString().slice(11, 16));
    const limits = hours.length === 0 ? '' : `limits: { windows: [{ hours: "${times.join('-')}", timezone: UTC }] }`;
    const world = await operatorWorld(cilium('1.20.0', limits), { inside });
    const { plan, observation } = await world.plan();
    const { steps, held = [], left = [] } = unattendedSubplan(plan, { cluster: world.cluster, observation });
    return { attended: plan.steps.length, runs: steps.length, held: held.length, left: left.length };
  };

  expect(await refused('1.17.6')).toMatchObject({
    exit: 4,
    message: expect.stringContaining('1.19.6 → 1.17.6 skips a minor'),
  });
  expect(await refused('1.18.12')).toMatchObject({ exit: 4, hint: expect.stringContaining('downgrade:addon/cni') });
  expect(await unattended([-1, 2])).toEqual({ attended: 4, runs: 2, held: 0, left: 0 });
  expect(await unattended([2, 4])).toEqual({ attended: 4, runs: 0, held: 2, left: 0 });
  expect(await unattended([])).toEqual({ attended: 4, runs: 0, held: 0, left: 2 });

  await applied(cilium('1.18.12'), { inside, confirmed: ['downgrade:addon/cni'] });
  expect(await planned(cilium('1.18.12'), { inside })).toEqual([]);
}, 600_000);

test("an observation tells an add-on's settings apart, without their values", async () => {
  const named = (name: string) => fileWith(`{ cilium: { values: { cluster: { name: ${name} } } } }`);
  const settingsOf = async (world: OperatorWorld) => {
    const { platform } = (await world.plan()).observation;
    return (platform && valueOf(platform))?.addons[0]?.settings?.split('\n') ?? [];
  };
  const inside = await applied(named('attic'));
  const before = await settingsOf(inside);

  const after = await settingsOf(await applied(named('cellar'), { inside }));

  expect(after.filter((line) => !before.includes(line))).toEqual([
    expect.stringMatching(/^Helm value cluster.name=\S{8}$/),
  ]);
});

test('Cilium without a version stays as it is when its default changes', async () => {
  const unpinned = fileWith('cilium');
  const inside = await applied(cilium('1.19.6'));
  await applied(unpinned, { inside });

  const { plan, observation } = await (await operatorWorld(unpinned, { inside })).plan();

  expect(plan.steps).toEqual([]);
  expect(observation.platform).toMatchObject({ value: { addons: [{ name: 'cni', version: '1.19.6' }] } });
});

test("a feature without a version keeps the one that runs, whatever this Ichor's default is", async () => {
  const metrics = (install: string) => fileWith('flannel', `features: { metrics-server: { install: ${install} } }`);
  const inside = await applied(metrics('{ version: "0.1.0" }'));

  expect(await planned(metrics('true'), { inside })).toEqual([]);
}, 600_000);

test('a new token arrives, also when Flux manages itself, and one that cannot be compared is named', async () => {
  const inside = await applied(flux(), token('first'));
  const place = { apiVersion: 'v1', plural: 'secrets', namespace: 'flux-system', name: 'flux-system' };
  const password = async () =>
    atob(String(map((await inside.withKubernetes(({ objects }) => objects.get(place))) ?? {}, 'data')['password']));
  const secret = () => Promise.reject(new IchorError('secret-unavailable', 'the variable is not set'));
  const controller = {
    apiVersion: 'apps/v1',
    plural: 'deployments',
    namespace: 'flux-system',
    name: 'kustomize-controller',
  };
  const change = (manager: string, labels: Record<string, string>) =>
    inside.withKubernetes(({ objects }) =>
      objects.apply(
        controller,
        {
          apiVersion: 'apps/v1',
          kind: 'Deployment',
          metadata: { name: controller.name, labels },
          spec: { replicas: 2 },
        },
        { manager, force: true },
      ),
    );

  expect(await planned(flux(), { inside, ...token('second') })).toEqual([
    'change password in Secret flux-system/flux-system',
  ]);
  expect(JSON.stringify((await applied(flux(), { inside, ...token('second-token') })).events)).not.toContain(
    'second-token',
  );
  expect(await planned(flux(), { inside, addonSources: { secret } })).toEqual(['addon-not-compared']);

  await applied(flux('{ env: OTHER }'), { inside, addonSources: { secret } });
  expect(await password()).toBe('second-token');

  const once = flux('{ exec: [mint], ephemeral: true }');
  await applied(once, { inside, ...token('third') });
  expect(await planned(once, { inside, ...token('fourth') })).toEqual(['addon-not-compared']);

  await change('kubectl', {});
  expect(await planned(once, { inside })).toContain('addon-edited');
  await change('kustomize-controller', { 'kustomize.toolkit.fluxcd.io/name': 'flux-system' });
  await applied(flux(), { inside, ...token('fifth') });
  expect(await password()).toBe('fifth');
  expect(await planned(flux(), { inside, ...token('fifth') })).toEqual(['addon-other-owner']);

  await applied(flux(), { inside, ...token('fifth'), confirmed: ['adopt:addon/gitops'] });
  expect(await planned(flux(), { inside, ...token('fifth') })).toEqual([]);
}, 600_000);

test("own manifests have the version of their workloads, not Ichor's default", async () => {
  const text = fileWith('flannel', 'gitops: { flux: { manifests: ["https://git.example/flux.yaml"] } }');
  const manifest = `
{ apiVersion: v1, kind: Namespace, metadata: { name: flux-system } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: kustomize-controller, labels: { app.kubernetes.io/part-of: flux, app.kubernetes.io/component: kustomize-controller, app.kubernetes.io/version: v2.8.8 } }
spec:
  selector: { matchLabels: { app: flux } }
  template:
    metadata: { labels: { app: flux } }
    spec: { containers: [{ name: manager, image: "ghcr.io/fluxcd/kustomize-controller:v1.8.5" }] }`;
  const addonSources = { readFile: async () => manifest };

  const inside = await applied(text, { addonSources });

  expect(JSON.stringify(inside.events).match(/flux \S+ is running/)?.[0]).toBe('flux 2.8.8 is running');
  expect(await planned(text, { inside, addonSources })).toEqual([]);
}, 600_000);
