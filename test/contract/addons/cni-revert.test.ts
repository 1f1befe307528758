/** A change of the CNI's values is tested like a config change, and reverted if it breaks the pod network. */
import { expect, test } from 'vitest';
import { once } from '../../../src/base/once.ts';
import { broughtUp, edited } from '../../support/edited-cluster.ts';
import { operatorWorld, type OperatorWorld, type WorldOptions } from '../../support/example-world.ts';
import { operatorShell } from '../../support/operator-shell.ts';
import { RECORDS } from '../../../src/kubernetes/records.ts';
import { parseObjectPath } from '../../../src/sim/cluster/kinds.ts';
import { deleteObject } from '../../../src/sim/cluster/written-objects.ts';

const NATIVE = { routingMode: 'native', ipv4NativeRoutingCIDR: '10.244.0.0/16' };
const CRASHING = { autoDirectNodeRoutes: true };
const ACCEPT = 'accept: [{ rule: addon-values, reason: a test }]\n';

function fileWith(values: object, { version = '1.20.5', more = '' } = {}): string {
  return `ichor: 1
name: home
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], cni: ${JSON.stringify({ cilium: { version, values } })} }
nodes:
  cp-1: { role: controlplane, platform: metal, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  w-1: { role: worker, platform: metal, address: 10.0.4.111, mac: "00:23:24:00:00:02", install: { disk: { serial: S2 } } }
${more}`;
}

const saved = once(() => broughtUp(fileWith({})));

function worldWith(text: string, options: WorldOptions = {}): Promise<OperatorWorld> {
  return edited(text, options, saved);
}

async function stepsFor(text: string, inside: OperatorWorld): Promise<readonly string[]> {
  return (await (await operatorWorld({ text }, { inside })).plan()).plan.steps.map(({ id }) => id);
}

const NO_ROUTES = { values: NATIVE, more: '', cause: /cannot reach a pod on/, name: '`routingMode`' };

test.each([
  ['missing routes', NO_ROUTES],
  ['missing routes before another add-on', { ...NO_ROUTES, more: 'features: { local-path: { install: true } }\n' }],
  [
    'a lost way out',
    {
      values: { enableIPv4Masquerade: false },
      more: '',
      cause: /a host outside the cluster/,
      name: '`enableIPv4Masquerade`',
    },
  ],
  [
    'agents on no node',
    {
      values: { nodeSelector: { cni: 'cilium' } },
      more: '',
      cause: /no longer runs on any node/,
      name: '`nodeSelector',
    },
  ],
  ['crashing agents', { values: CRASHING, more: ACCEPT, cause: /keeps crashing/, name: '`autoDirectNodeRoutes`' }],
])('values that cause %s are reverted', async (_, { values, more, cause, name }) => {
  const world = await worldWith(fileWith(values, { more }));
  const startedAt = world.clock.now();

  const { exit, message, hint, outcomes } = await world.apply();

  expect([exit, message], hint).toEqual([3, expect.stringMatching(cause)]);
  expect([message, hint]).toEqual([
    expect.stringMatching(/Cilium has its previous values again$/),
    expect.stringContaining(name),
  ]);
  expect(outcomes.at(-1)).toMatchObject({ kind: 'done', step: { id: 'repeat/probe-pods/after' } });
  expect(outcomes.filter(({ kind, step }) => kind !== 'blocked' && step.id.includes('addon/local-path'))).toEqual([]);
  expect(world.clock.now() - startedAt).toBeLessThan(8 * 60_000);
});

test('after a revert, the previous file has nothing to do, and a correction takes effect with one pod test', async () => {
  const world = await worldWith(fileWith(NATIVE));
  await world.apply();
  const text = fileWith({ ...NATIVE, autoDirectNodeRoutes: true });

  expect((await world.plan()).plan.findings.map(({ rule }) => rule)).toContain('edit-reverted');
  expect(await stepsFor(fileWith({}), world)).toEqual([]);
  expect(await stepsFor(text, world)).toEqual([
    'probe-pods/before',
    'install-addon/cni',
    'restart-addon/cni',
    'probe-pods/after',
  ]);
  expect(await (await operatorWorld({ text }, { inside: world })).apply()).toMatchObject({ exit: 0 });
  expect(await stepsFor(text, world)).toEqual([]);
});

test.each([
  ['a new version', fileWith(NATIVE, { version: '1.20.6' }), /installs a different version/],
  [
    'a switch of kubeProxy',
    fileWith(NATIVE).replace('cni:', 'kubeProxy: false, cni:'),
    /kube-proxy and its replacement/,
  ],
])('%s stays, as the plan says, and `status` reports the failure', async (_, text, why) => {
  const world = await worldWith(text);
  const notes = (await world.plan()).plan.findings.filter(({ rule }) => rule === 'way-back');

  const { exit, hint } = await world.apply();

  expect(notes).toMatchObject([{ message: expect.stringMatching(why) }]);
  expect([exit, hint]).toEqual([3, expect.stringMatching(/Nothing was reverted.*helm rollback/s)]);
  expect((await world.status()).causes.map(({ rule }) => rule)).toContain('pod-test-failed');
});

test.each([
  ['missing routes', NATIVE, /Cilium uses no tunnel here/],
  ['crashing agents', CRASHING, /kubectl get pods/],
])('a first install with %s fails early, and is not reverted', async (_, values, advice) => {
  const world = await operatorWorld(fileWith(values, { more: values === CRASHING ? ACCEPT : '' }));

  const { exit, hint, outcomes } = await world.apply();

  expect([exit, hint]).toEqual([3, expect.stringMatching(advice)]);
  expect(outcomes.filter(({ step }) => step.id.startsWith('revert/'))).toEqual([]);
});

test('`status` reports the failure of any pod test, until one passes', async () => {
  const { ichor, edit, simulation } = await operatorShell(fileWith(NATIVE));
  const record = parseObjectPath(`/api/v1/namespaces/kube-system/configmaps/${RECORDS.probeFailure.name}`);

  await ichor('apply --yes', 3);
  expect(await ichor('status')).toContain('home: pod test fails');

  simulation.act('cp-1', (turn) => record && deleteObject(turn, record));
  expect(await ichor('status')).toContain('home: healthy');
  await ichor('doctor --probe', 3);
  expect(await ichor('status')).toContain('home: pod test fails');

  await edit('"native"', '"native","autoDirectNodeRoutes":true');
  await ichor('apply --yes');
  expect(await ichor('status')).toContain('home: healthy');
});

test('a run that winds down after it has sent the values still restarts the agents, tests and reverts', async () => {
  const windDown = new AbortController();
  const world = await worldWith(fileWith(NATIVE), {
    onEvent: ({ kind, step }) => kind === 'step-done' && step === 'install-addon/cni' && windDown.abort(),
  });

  const { exit, message, outcomes } = await world.using((opened) =>
    opened.apply({ windDown: windDown.signal }, new AbortController().signal),
  );

  expect([exit, message]).toEqual([3, expect.stringMatching(/Cilium has its previous values again$/)]);
  expect(outcomes.find(({ step }) => step.id === 'restart-addon/cni')?.kind).toBe('done');
});
