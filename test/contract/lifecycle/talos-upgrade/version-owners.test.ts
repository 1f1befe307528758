/** One cluster beside tuppr, in sequence. The test writes tuppr's objects; no controller runs. */
import { beforeAll, expect, test } from 'vitest';
import { describeRemainingWork } from '../../../../src/app/gitops/remainder.ts';
import { unattendedSubplan } from '../../../../src/lifecycle/core/index.ts';
import { callsInTurn, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';
import { fileOf } from '../../../support/cluster-shape.ts';
import { importRunning } from '../../../support/imported-life.ts';

const GROUP = 'tuppr.home-operations.com';
const MINUTE = 60_000;
const EXTENSION = 'image: { extensions: [iscsi-tools] }';
let home: OperatorWorld;

function fileAt(talos: string, kubernetes = 'v1.36.3'): string {
  return fileOf({ controlPlanes: 1, talos }).replace(/^kubernetes: .*/m, `kubernetes: ${kubernetes}`);
}

function edited(text: string, ...confirmed: string[]): Promise<OperatorWorld> {
  return operatorWorld({ text }, { inside: home, confirmed: ['reboot:cp-1', ...confirmed] });
}

function tuppr(product: string, version: string, phase = 'Completed'): void {
  const name = product.toLowerCase();
  home.put(`/apis/${GROUP}/v1alpha1/${name}upgrades/${name}`, {
    apiVersion: `${GROUP}/v1alpha1`,
    kind: `${product}Upgrade`,
    metadata: { name },
    spec: { [name]: { version } },
    // Ready stays True during an upgrade.
    status: { phase, conditions: [{ type: 'Ready', status: 'True' }] },
  });
}

beforeAll(async () => {
  home = await operatorWorld({ text: fileAt('v1.13.7') });
  await home.apply();

  for (const kind of ['TalosUpgrade', 'KubernetesUpgrade']) {
    const plural = `${kind.toLowerCase()}s`;
    home.put(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${plural}.${GROUP}`, {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${GROUP}` },
      spec: { group: GROUP, scope: 'Cluster', names: { kind, plural }, versions: [{ name: 'v1alpha1' }] },
    });
  }

  const labels = { app: 'tuppr' };
  const pod = { containers: [{ name: 'manager', image: 'tuppr' }], tolerations: [{ operator: 'Exists' }] };
  home.put('/apis/apps/v1/namespaces/default/deployments/upgrades', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'upgrades', namespace: 'default' },
    spec: { replicas: 1, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
  await home.clock.advance(MINUTE);
  tuppr('Talos', 'v1.13.7');
  tuppr('Kubernetes', 'v1.36.3');
}, 300_000);

test('a plan names tuppr, and nothing warns while the versions agree', async () => {
  const { plan } = await home.plan();

  expect(plan.steps).toEqual([]);
  expect(plan.findings.map(({ severity, message }) => `${severity}: ${message}`)).toEqual([
    'notice: tuppr sets Talos to v1.13.7 (TalosUpgrade talos)',
    'notice: tuppr sets Kubernetes to v1.36.3 (KubernetesUpgrade kubernetes)',
  ]);
  expect((await home.status()).causes).toEqual([]);
});

test('an import names tuppr', async () => {
  const { notes } = await importRunning(home);

  expect(notes.map(({ what }) => what)).toContain('tuppr sets Talos to v1.13.7 (TalosUpgrade talos)');
});

test.each([
  ['v1.13.8', 'v1.36.3', 'v1.13.7', 'talos'],
  ['v1.13.7', 'v1.36.4', 'v1.13.7', 'kubernetes'],
  ['v1.13.8', 'v1.36.4', 'v1.13.9', 'kubernetes'],
])('%s with %s beside a tuppr at %s asks about %s before any change', async (talos, kubernetes, target, product) => {
  tuppr('Talos', target);

  expect(await (await edited(fileAt(talos, kubernetes))).apply()).toMatchObject({
    exit: 4,
    outcomes: [],
    hint: expect.stringContaining(`\`--confirm overwrite:version/${product}\``),
  });
});

test("a new extension waits for tuppr's run, and then the config names its installer", async () => {
  tuppr('Talos', 'v1.13.7', 'PostHook');
  const world = await edited(`${fileAt('v1.13.7')}${EXTENSION}`);
  const { plan, observation } = await world.plan();
  let meanwhile: readonly string[] | undefined;
  home.clock.setTimer(5 * MINUTE, () => {
    meanwhile = callsInTurn(home, 'Upgrade');
    tuppr('Talos', 'v1.13.7');
  });

  expect(describeRemainingWork(unattendedSubplan(plan, { cluster: world.cluster, observation }))).toMatchObject({
    state: 'waiting',
    message: expect.stringContaining('tuppr'),
  });
  expect(await world.apply()).toMatchObject({ exit: 0, plan: { differences: [] } });
  expect([meanwhile, callsInTurn(home, 'Upgrade')]).toEqual([[], ['cp-1 Upgrade 1']]);
  expect(JSON.stringify(world.events)).not.toContain('name-installer');
});

test('a step says at once that it waits for tuppr, and is not announced meanwhile', async () => {
  tuppr('Kubernetes', 'v1.36.4', 'Upgrading');
  const stop = new AbortController();
  const world = await edited(`${fileAt('v1.13.7', 'v1.36.4')}${EXTENSION}`);
  home.clock.setTimer(5 * MINUTE, () => stop.abort());
  await world.apply(stop.signal);
  tuppr('Kubernetes', 'v1.36.3');
  const held = world.events.find((event) => event.kind === 'step-waiting' && event.what.includes('tuppr'))?.step;

  expect(
    world.events.filter(({ step, kind }) => step === held && /^step-(started|progress)$/.test(kind)),
  ).toMatchObject([
    { kind: 'step-progress', message: expect.stringMatching(/^waiting for tuppr to finish its Kubernetes upgrade/) },
  ]);
});

test('a stuck run holds a reboot but no rollback, after which `apply` corrects the installer', async () => {
  tuppr('Talos', 'v1.13.7', 'Upgrading');
  const world = await edited(fileAt('v1.13.7'));

  expect(await world.work({ verb: 'reboot', node: 'cp-1' })).toMatchObject({
    exit: 5,
    hint: expect.stringContaining('skip:gate/tuppr'),
  });
  expect(await world.work({ verb: 'rollback', node: 'cp-1' })).toMatchObject({ exit: 0 });
  expect((await world.plan()).plan.steps.map(({ id }) => id)).toEqual(['name-installer/cp-1']);
  expect(await world.apply()).toMatchObject({ exit: 0, plan: { differences: [] } });
});

test('the consents override tuppr; then the old file is told to follow, and tuppr too', async () => {
  const words = ['skip:gate/tuppr', 'overwrite:version/talos', 'overwrite:version/kubernetes'];
  const result = await (await edited(fileAt('v1.13.8', 'v1.36.4'), ...words)).apply();
  const { causes } = await home.status();

  expect(result.exit, result.message).toBe(0);
  expect(result.plan?.findings.map(({ rule }) => rule)).not.toContain('confirm-unknown');
  expect(Object.fromEntries(causes.map(({ rule, remedy }) => [rule, remedy]))).toEqual({
    'talos-version-differs': expect.stringContaining('set `talos: v1.13.8`'),
    'kubernetes-version-differs': expect.stringContaining('set `kubernetes: v1.36.4`'),
    'version-owner-behind': expect.any(String),
  });
});

test('a stuck run holds no shutdown', async () => {
  const world = await edited(fileAt('v1.13.8', 'v1.36.4'), 'stop:cp-1');

  expect(await world.work({ verb: 'shutdown', node: 'cp-1' })).toMatchObject({ exit: 0 });
});
