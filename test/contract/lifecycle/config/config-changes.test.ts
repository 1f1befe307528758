/** A running cluster follows what is changed in its file: each change in effect on the node, in turn, and nothing else touched. */
import { describe, expect, test } from 'vitest';
import { withoutPrecautions } from '../../../../src/lifecycle/core/plan/plan.ts';
import {
  activeDocument,
  activeText,
  operatorWorld,
  valueAt,
  type OperatorWorld,
  type WorldOptions,
} from '../../../support/example-world.ts';
import { probed } from '../../../support/probed.ts';

interface Wish {
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly planes?: number;
  readonly workers?: number;
  readonly patches?: readonly string[];
}

function world(wish: Wish, options: WorldOptions = {}): Promise<OperatorWorld> {
  const { talos = 'v1.13.9', kubernetes = 'v1.36.3', planes = 1, workers = 0, patches = [] } = wish;
  const node = (name: string, role: string, number: number): string =>
    `  ${name}: { role: ${role}, platform: metal, address: 10.0.4.1${number}, mac: "00:23:24:00:00:${number}", install: { disk: { serial: S${number} } } }`;
  const nodes = [
    ...Array.from({ length: planes }, (_, index) => node(`cp-${index + 1}`, 'controlplane', index + 11)),
    ...Array.from({ length: workers }, (_, index) => node(`w-${index + 1}`, 'worker', index + 21)),
  ];
  const text = `
ichor: 1
name: home
endpoint: https://10.0.4.100:6443
talos: ${talos}
kubernetes: ${kubernetes}
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1, nameservers: [1.1.1.1], vip: 10.0.4.100 }
nodes:
${nodes.join('\n')}
patches: [${patches.join(', ')}]
`;

  return operatorWorld({ text, path: 'cluster.yaml' }, options);
}

const MINORS = [
  ['v1.11.6', 'v1.34.1'],
  ['v1.12.11', 'v1.35.4'],
  ['v1.13.9', 'v1.36.3'],
  ['v1.14.1', 'v1.36.3'],
] as const;

const SYSCTL = '{ machine: { sysctls: { vm.max_map_count: "262144" } } }';

function doneSteps(on: OperatorWorld): readonly string[] {
  return on.events.flatMap((event) => (event.kind === 'step-done' ? [event.step ?? ''] : []));
}

describe.each(MINORS)('Talos %s', (talos, kubernetes) => {
  test('a changed sysctl is in effect on the running node, without a reboot, and the next plan is empty', async () => {
    const before = await world({ talos, kubernetes });
    await before.apply();
    const boots = before.simulation.view('cp-1').machine.boots;
    const after = await world({ talos, kubernetes, patches: [SYSCTL] }, { inside: before });

    const { plan } = await after.plan();
    const result = await after.apply();
    const again = await after.plan();

    expect(withoutPrecautions(plan.steps)).toMatchObject([{ id: 'change-config/cp-1', impact: 'live' }]);
    expect(result, result.message).toMatchObject({ exit: 0 });
    expect(after.simulation.view('cp-1').run?.config?.facts.sysctls).toMatchObject({ 'vm.max_map_count': '262144' });
    expect(after.simulation.view('cp-1').machine.boots).toBe(boots);
    expect(again.plan).toMatchObject({ steps: [], differences: [] });
  });
});

test('a kubelet with a wrong argument ends the rollout at the first control plane', async () => {
  const wish = { planes: 3, workers: 1 };
  const before = await world(wish);
  await before.apply();

  // `ichor check` would refuse a file that says so.
  const configs = new Map<string, string>();
  for (const { name } of before.cluster.nodes)
    configs.set(
      name,
      (await activeText(before, name)).replace(/^( +)kubelet:\n/m, '$&$1    extraArgs: { cloud-config: /x }\n'),
    );

  const after = await world(wish, { inside: before, configs });

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(withoutPrecautions(plan.steps).map(({ id, impact, waitsFor }) => [id, impact, waitsFor])).toEqual([
    ['change-config/cp-2', 'restart', []],
    ['change-config/cp-3', 'restart', ['change-config/cp-2']],
    // It has the VIP.
    ['change-config/cp-1', 'restart', ['change-config/cp-3', 'change-config/cp-2']],
    ['change-config/w-1', 'restart', ['change-config/cp-1', 'change-config/cp-2']],
  ]);
  expect(result).toMatchObject({ exit: 3, message: expect.stringContaining('cp-2: The kubelet rejects a setting') });
  expect(doneSteps(after)).toEqual(['probe-pods/before', 'revert/change-config/cp-2', 'repeat/probe-pods/after']);
  for (const name of ['cp-1', 'cp-2', 'cp-3', 'w-1'])
    expect(valueAt(await activeDocument(after, name), 'machine', 'kubelet', 'extraArgs')).toBeUndefined();
});

test('a change that a killed run has just sent is taken back, and the kubelet restarts for that too', async () => {
  const plain = await world({});
  await plain.apply();
  const live = (await activeText(plain, 'cp-1')).replace(/^( +)kubelet:\n/m, '$&$1    extraArgs: { v: "2" }\n');
  await plain.ask('cp-1', (session) => session.applyConfiguration({ config: live, mode: 'no-reboot' }));

  const result = await (await world({}, { inside: plain, prunes: true })).apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(result.outcomes.find(({ step }) => step.kind === 'change-config')).toMatchObject({ kind: 'done' });
});

test('what takes a reboot waits until the node is named, is stored, and then the node reboots once', async () => {
  const before = await world({});
  await before.apply();
  const patches = ['{ machine: { env: { GODEBUG: x } } }', SYSCTL];
  const boots = before.simulation.view('cp-1').machine.boots;
  const unnamed = await world({ patches }, { inside: before });

  const left = await unnamed.apply();
  const bootsBefore = unnamed.simulation.view('cp-1').machine.boots;
  const named = await world({ patches }, { inside: before, confirmed: ['reboot:cp-1'] });
  const { plan } = await named.plan();
  const done = await named.apply();

  expect(left).toMatchObject({
    exit: 2,
    message: 'changed cp-1; cp-1 still differs from the file: machine.env.GODEBUG',
    hint: expect.stringContaining('--confirm reboot:cp-1'),
  });
  expect(bootsBefore).toBe(boots);
  expect(plan.steps.map(({ id }) => id)).toEqual(probed(['reboot-for-config/cp-1']));
  expect(done, done.message).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(named.simulation.view('cp-1').machine.boots).toBe(boots + 1);

  // NO_REBOOT and STAGED, never AUTO or REBOOT.
  expect(new Set([...unnamed.applyModes, ...named.applyModes])).toEqual(new Set([2, 3]));
});

test('what is taken out of the file goes, and what somebody has made on the node stays and is listed', async () => {
  const plain = await world({});
  await plain.apply();
  const before = await world({ patches: [SYSCTL] }, { inside: plain });
  await before.apply();
  const live = (await activeText(before, 'cp-1')).replace(/^( +)sysctls:\n/m, '$&$1    kernel.panic: "7"\n');
  await before.ask('cp-1', (session) => session.applyConfiguration({ config: live, mode: 'no-reboot' }));
  const after = await world({}, { inside: plain });

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(withoutPrecautions(plan.steps).map(({ args }) => args['changes'])).toEqual([
    ['without machine.sysctls.vm.max_map_count'],
  ]);
  expect(result).toMatchObject({ exit: 2, hint: expect.stringContaining('it stays') });
  expect(valueAt(await activeDocument(after, 'cp-1'), 'machine', 'sysctls')).toEqual({ 'kernel.panic': '7' });

  const pruning = await world({}, { inside: plain, prunes: true });

  expect(await pruning.apply()).toMatchObject({ exit: 0, plan: { steps: [], differences: [] } });
  expect(valueAt(await activeDocument(pruning, 'cp-1'), 'machine', 'sysctls')).toBeUndefined();
});

test('`--prune` counts for its own run: what it left for want of a reboot is not taken away later without it', async () => {
  const plain = await world({});
  await plain.apply();
  const live = (await activeText(plain, 'cp-1')).replace(
    /^machine:\n/m,
    '$&    kernel:\n        modules:\n            - name: nbd\n',
  );
  await plain.ask('cp-1', (session) => session.applyConfiguration({ config: live, mode: 'no-reboot' }));
  const pruning = await world({}, { inside: plain, prunes: true });
  const confirming = await world({}, { inside: plain, confirmed: ['reboot:cp-1'] });

  const left = await pruning.apply();
  const later = await confirming.apply();

  expect(left).toMatchObject({ exit: 2, hint: expect.stringContaining('--confirm reboot:cp-1') });
  expect(later).toMatchObject({ exit: 2, hint: expect.stringContaining('it stays') });
  expect(valueAt(await activeDocument(confirming, 'cp-1'), 'machine', 'kernel')).toEqual({
    modules: [{ name: 'nbd' }],
  });
});

test('an upgrade brings confirmed changes that need a reboot along: they need no reboot of their own', async () => {
  const kubernetes = 'v1.35.4';
  const before = await world({ talos: 'v1.12.11', kubernetes });
  await before.apply();
  const boots = before.simulation.view('cp-1').machine.boots;
  const patches = ['{ machine: { env: { GODEBUG: x } } }'];
  const after = await world({ talos: 'v1.13.9', kubernetes, patches }, { inside: before, confirmed: ['reboot:cp-1'] });

  const { plan } = await after.plan();
  const result = await after.apply();

  expect(plan.steps.map(({ id }) => id)).toEqual(probed(['save-etcd', 'upgrade/cp-1']));
  expect(plan.differences.filter(({ isInert }) => isInert !== true)).toEqual([]);
  expect(result, result.message).toMatchObject({ exit: 0 });

  // The two boots of one staged upgrade.
  expect(after.simulation.view('cp-1').machine.boots).toBe(boots + 2);
  expect(valueAt(await activeDocument(after, 'cp-1'), 'machine', 'env')).toEqual({ GODEBUG: 'x' });
});

test('an upgrade goes on without a change that only the new version knows, and the next round brings it', async () => {
  const kubernetes = 'v1.35.4';
  const before = await world({ talos: 'v1.12.11', kubernetes });
  await before.apply();
  const patches = ['{ apiVersion: v1alpha1, kind: EnvironmentConfig, variables: { GODEBUG: x } }'];
  const after = await world({ talos: 'v1.13.9', kubernetes, patches }, { inside: before, confirmed: ['reboot:cp-1'] });

  const result = await after.apply();

  expect(result, result.message).toMatchObject({ exit: 0 });
  expect(doneSteps(after).slice(0, 2).toSorted()).toEqual(['probe-pods/before', 'save-etcd']);
  expect(doneSteps(after).slice(2)).toEqual([
    'upgrade/cp-1',
    'probe-pods/after',
    'reboot-for-config/cp-1',
    'probe-pods/after',
  ]);
});
