/** Unattended runs on simulated machines: what the runner does of a plan, and what it leaves. */
import { beforeAll, expect, test } from 'vitest';
import { classifyRunResult } from '../../../../src/app/gitops/attempt.ts';
import { describeRemainingWork } from '../../../../src/app/gitops/remainder.ts';
import { cordonNode } from '../../../../src/kubernetes/drain/cordon.ts';
import { convergeUnattended } from '../../../../src/lifecycle/apply/converge-operation.ts';
import type { Plan } from '../../../../src/lifecycle/core/plan/plan.ts';
import { fileOf, type Shape } from '../../../support/cluster-shape.ts';
import { callsInTurn, operatorWorld, type OperatorWorld } from '../../../support/example-world.ts';

const MINUTE = 60_000;
let home: OperatorWorld;

function edited(more: string, shape: Partial<Shape> = {}, options = {}): Promise<OperatorWorld> {
  const text = `${fileOf({ controlPlanes: 1, workers: 2, talos: 'v1.13.8', ...shape })}${more}\n`;
  return operatorWorld({ text }, { inside: home, ...options });
}

function run(world: OperatorWorld, work: 'all' | 'leftovers' = 'all', wasHealthy = true) {
  return world.using((opened) => opened.run(convergeUnattended(work, wasHealthy), {}, new AbortController().signal));
}

/** The workers are to run this version, in a window that opens so many minutes from now. */
function workersAt(talos: string, minutes: number | undefined, more = ''): Promise<OperatorWorld> {
  const text = (later: number): string => new Date(home.clock.now() + later * MINUTE).toISOString().slice(11, 16);
  const limits =
    minutes === undefined
      ? ''
      : `limits: { windows: [{ hours: "${text(minutes)}-${text(minutes + 240)}", timezone: UTC }] }`;
  return edited(`${limits}\n${more}`, { nodes: { 'w-1': { talos }, 'w-2': { talos } } });
}

function cordon(node: string, command: string): Promise<void> {
  return home.withKubernetes(({ objects }) =>
    cordonNode(objects, node, `\`${command}\` (process 7 on gone, run 1)`, {}),
  );
}

async function cordoned(): Promise<string[]> {
  return (await home.kubernetesNodes()).filter(({ unschedulable }) => unschedulable).map(({ name }) => name);
}

beforeAll(async () => {
  home = await operatorWorld({ controlPlanes: 1, workers: 2, talos: 'v1.13.8' });
});

test('blank machines get no config, and etcd is not bootstrapped', async () => {
  await home.clock.advance(5 * MINUTE);
  const result = await run(home, 'all', false);

  expect([result.exit, home.changes(), home.births()]).toEqual([2, [], 0]);
  expect(describeRemainingWork(result.plan as Plan)).toMatchObject({
    state: 'held',
    message: expect.stringContaining('it installs Talos'),
  });
  expect((await home.apply()).exit).toBe(0);
});

test('without a window a setting is applied, and an upgrade and a reboot are left with their consents', async () => {
  const patch = 'patches: [{ machine: { sysctls: { vm.max_map_count: "262144" }, env: { A: b } } }]';
  const result = await run(await workersAt('v1.13.9', undefined, patch));

  const changes = result.outcomes.filter(({ step }) => step.kind !== 'probe-pods');
  expect(changes.map(({ kind, step }) => `${step.id} ${kind}`).toSorted()).toEqual(
    ['cp-1', 'w-1', 'w-2'].map((name) => `change-config/${name} done`),
  );
  expect(classifyRunResult(result, true)).toMatchObject({ kind: 'ended', hasChanged: true });
  expect(describeRemainingWork(result.plan as Plan)).toMatchObject({
    state: 'held',
    message: expect.stringContaining('the file has no maintenance window'),
    confirm: expect.arrayContaining(['reboot:cp-1', 'reboot:w-1']),
  });
  expect(callsInTurn(home, 'Upgrade')).toEqual([]);
});

test("outside the window a cordon of a person's run is taken back, and allows no upgrade", async () => {
  await cordon('w-1', 'ichor reboot');
  const result = await run(await workersAt('v1.13.9', 300));

  expect([await cordoned(), callsInTurn(home, 'Upgrade')]).toEqual([[], []]);
  expect(describeRemainingWork(result.plan as Plan)).toMatchObject({ state: 'waiting', confirm: ['skip:window'] });
});

test('a run for leftovers takes a cordon back, and upgrades nothing in an open window', async () => {
  await cordon('w-1', 'ichor watch --apply');
  const result = await run(await workersAt('v1.13.9', -10), 'leftovers');

  expect([result.exit, await cordoned(), callsInTurn(home, 'Upgrade')]).toEqual([0, [], []]);
});

test('past the window the node that an unattended run has left cordoned is finished, and no other', async () => {
  await cordon('w-1', 'ichor watch --apply');
  const result = await run(await workersAt('v1.13.9', -300));

  expect([await cordoned(), callsInTurn(home, 'Upgrade')]).toEqual([[], ['w-1 Upgrade 1']]);
  expect(result).toMatchObject({ exit: 2, message: expect.stringContaining('w-2 waits for a maintenance window') });
});

test('in the window the rest is upgraded', async () => {
  const result = await run(await workersAt('v1.13.9', -10));

  expect(result.exit, result.message).toBe(0);
  expect(callsInTurn(home, 'Upgrade')).toEqual(['w-1 Upgrade 1', 'w-2 Upgrade 1']);
});

test.each([
  ['a downgrade', 'v1.13.8', ['downgrade:w-1', 'downgrade:w-2']],
  ['the outage of the only voter', 'v1.13.9', ['reboot:cp-1']],
])('in the window %s does not run, also where its consent is given', async (_, talos, confirmed) => {
  const limits = 'limits: { windows: [{ hours: "00:00-24:00", timezone: UTC }] }';
  const result = await run(await edited(limits, { talos }, { confirmed }));

  expect([result.exit, result.outcomes]).toEqual([2, []]);
  expect(describeRemainingWork(result.plan as Plan)?.confirm).toEqual(confirmed);
});

test('a node that is off holds no change of the others back', async () => {
  home.simulation.power('w-2', 'off');
  const result = await run(await workersAt('v1.13.9', -10, 'labels: { site: a }'), 'all', false);

  expect(result.outcomes.filter(({ kind }) => kind === 'done').map(({ step }) => step.node)).toEqual(
    expect.arrayContaining(['cp-1', 'w-1']),
  );
  expect(classifyRunResult(result, true)).toMatchObject({ kind: 'ended' });
  expect(describeRemainingWork(result.plan as Plan)).toMatchObject({
    state: 'waiting',
    message: 'waiting for w-2 to answer',
  });
});
