/** The system's clock may be corrected in the middle of a run. That neither ends a wait nor prolongs it. */
import { expect, test } from 'vitest';
import { watchedFleet } from '../../../support/watched-fleet.ts';

const HOUR = 3_600_000;

async function rebootWithJump(hours: number) {
  const fleet = await watchedFleet({ home: 4 });
  const startedAt = fleet.clock.now();
  let offset = 0;

  // The timer starts at zero, so code that compares it with the time of day fails too.
  const readings = { now: () => fleet.clock.now() + offset, monotonic: () => fleet.clock.now() - startedAt };
  const reboot = fleet.start('reboot node-3 -f clusters/home.yaml --yes --confirm reboot:node-3', {
    around: (usual) => ({ ...usual, clock: { ...usual.clock, ...readings } }),
  });
  await fleet.clock.until(() => fleet.simulation('home').inspect().at(-1)?.stage !== 'running');
  offset = hours * HOUR;

  return { fleet, reboot, elapsedMs: readings.monotonic };
}

test('a reboot succeeds although the clock jumps past its deadline', async () => {
  const { reboot } = await rebootWithJump(8);

  expect(await reboot.ended()).toBe(0);
});

test('the wait for a dead node ends on time although the clock jumps back', async () => {
  const { fleet, reboot, elapsedMs } = await rebootWithJump(-8);

  fleet.simulation('home').fault('node-3', { kind: 'dead' });

  expect(await reboot.ended()).toBe(5);
  expect(elapsedMs()).toBeLessThan(2 * HOUR);
});
