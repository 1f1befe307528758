/** The first probe, the etcd backup and the pull of the installer overlap, and no node is disturbed before all three have ended. */
import { expect, test } from 'vitest';
import { once } from '../../../../src/base/once.ts';
import type { RunEvent } from '../../../../src/lifecycle/core/engine/event.ts';
import { whyPlanIsStale } from '../../../../src/lifecycle/core/plan/plan.ts';
import { broughtUp, edited, FILE } from '../../../support/edited-cluster.ts';
import type { OperatorWorld } from '../../../support/example-world.ts';

const PROBE = 'probe-pods/before';
const BACKUP = 'save-etcd';
const UPGRADE = 'upgrade/cp-1';
const REFUSED = { kind: 'refused', code: 'NotFound', message: 'not there' } as const;

const running = once(() => broughtUp(FILE.replace('v1.12.11', 'v1.13.8')));
const raised = (onEvent: (event: RunEvent) => void = () => undefined): Promise<OperatorWorld> =>
  edited(FILE.replace('v1.12.11', 'v1.13.9'), { confirmed: ['reboot:cp-1'], onEvent }, running);
const timeOf = ({ events }: OperatorWorld, kind: RunEvent['kind'], step: string): number =>
  events.findLast((event) => event.kind === kind && event.step === step)?.time ?? Number.NaN;
const callsOf = ({ simulation }: OperatorWorld, call: string): number => simulation.faults.calls.get(call) ?? 0;
const disturbingCalls = (world: OperatorWorld): readonly number[] =>
  ['ApplyConfiguration', 'Upgrade', 'Reboot'].map((method) => callsOf(world, `cp-1 ${method}`));
const drainOf = ({ events }: OperatorWorld): RunEvent | undefined =>
  events.find((event) => event.kind === 'step-progress' && event.message.includes('cordoned and drained'));

async function expectUpgradeAfterPrecautions(world: OperatorWorld): Promise<void> {
  const start = world.clock.now();
  const result = await world.apply();

  expect(result.exit, result.message).toBe(0);
  for (const step of [PROBE, BACKUP]) {
    expect(timeOf(world, 'step-done', step)).toBeGreaterThanOrEqual(start);
    expect(timeOf(world, 'step-done', step)).toBeLessThanOrEqual(timeOf(world, 'step-started', UPGRADE));
  }
}

test('the backup and the pull begin during the probe; a later node waits, and no pull is added', async () => {
  let pulls: readonly number[] = [];
  const world: OperatorWorld = await raised(({ kind, step }) => {
    if (kind === 'step-done' && step === PROBE) pulls = [callsOf(world, 'cp-1 Pull'), callsOf(world, 'w-1 Pull')];
  });

  await expectUpgradeAfterPrecautions(world);

  expect(timeOf(world, 'step-started', BACKUP)).toBeLessThan(timeOf(world, 'step-done', PROBE));
  expect(pulls).toEqual([1, 0]);
  expect(callsOf(world, 'cp-1 Pull')).toBe(callsOf(world, 'w-1 Pull'));
});

test.each(['EtcdSnapshot', 'Pull'])('the drain waits for a slow %s', async (method) => {
  const world = await raised();
  world.simulation.faults.add({ method, nth: 1, fault: { kind: 'slow', ms: 25_000 } });
  const start = world.clock.now();

  await expectUpgradeAfterPrecautions(world);

  expect(drainOf(world)?.time).toBeGreaterThanOrEqual(start + 25_000);
});

test.each([
  ['EtcdSnapshot', BACKUP],
  ['Pull', UPGRADE],
])('a refused %s disturbs no node, and the next run finishes', async (method, failing) => {
  const world = await raised();
  const before = disturbingCalls(world);
  world.simulation.faults.add({ method, fault: REFUSED });

  const { outcomes } = await world.apply();

  expect(outcomes.filter(({ kind }) => kind === 'failed').map(({ step }) => step.id)).toEqual([failing]);
  expect(disturbingCalls(world)).toEqual(before);
  expect(drainOf(world)).toBeUndefined();

  world.simulation.faults.clear();
  await expectUpgradeAfterPrecautions(world);
});

test('a probe that is cut short disturbs no node, and the next run finishes', async () => {
  const controller = new AbortController();
  const world: OperatorWorld = await raised(({ kind, step }) => {
    if (kind === 'step-started' && step === PROBE) world.clock.setTimer(500, () => controller.abort());
  });
  const before = disturbingCalls(world);

  expect((await world.apply(controller.signal)).exit).toBe(130);

  expect(disturbingCalls(world)).toEqual(before);
  expect(drainOf(world)).toBeUndefined();
  await expectUpgradeAfterPrecautions(world);
});

test('a pull that failed before the upgrade had its turn is repeated', async () => {
  const world = await raised();
  world.simulation.faults.add({ method: 'Pull', nth: 1, fault: REFUSED });

  await expectUpgradeAfterPrecautions(world);

  expect(callsOf(world, 'cp-1 Pull')).toBe(callsOf(world, 'w-1 Pull') + 1);
});

test('a probe ends without the pause of a poll', async () => {
  const world = await raised();

  await world.apply();

  expect(timeOf(world, 'step-done', PROBE) - timeOf(world, 'step-waiting', PROBE)).toBeLessThan(1_000);
});

test('a saved plan whose backup waits for the probe is still valid', async () => {
  const { plan } = await (await raised()).plan();
  const waits: Readonly<Record<string, readonly string[]>> = { [BACKUP]: [PROBE], [UPGRADE]: [BACKUP] };
  const steps = plan.steps.map((step) => ({ ...step, waitsFor: waits[step.id] ?? step.waitsFor }));

  expect(whyPlanIsStale({ ...plan, steps }, plan)).toBeUndefined();
});
