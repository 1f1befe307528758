/** Machines whose clock is wrong because no time server answers them: the firmware holds local time, or its battery is empty. */
import { expect, test } from 'vitest';
import { operatorWorld } from '../../../support/example-world.ts';

const HOUR_MS = 3_600_000;

test.each([
  ['hours behind', -2 * HOUR_MS],
  ['days behind', -48 * HOUR_MS],
  ['ahead', HOUR_MS],
])('a node whose clock is %s is not taken for one of another cluster, and the clocks are named', async (_, ms) => {
  const simulated = await operatorWorld({ controlPlanes: 1 });
  await simulated.apply();
  simulated.simulation.fault('cp-1', { kind: 'clock-skew', ms });

  const { observation, plan } = await simulated.plan();

  expect(observation.nodes[0]?.reached).toMatchObject({ kind: 'unreachable', why: expect.stringContaining('clock') });
  expect(plan.findings).toMatchObject([
    { severity: 'warning', rule: 'node-unreachable', hint: expect.stringContaining('time server') },
  ]);
});
