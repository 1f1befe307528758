/** Reboots and drills while the control plane is away. */
import { expect, test } from 'vitest';
import { edited, FILE } from '../support/edited-cluster.ts';

const REBOOT = { verb: 'reboot', node: 'w-1' } as const;

test('a worker is not rebooted without a confirmation, and never for a drill', async () => {
  const run = await edited(FILE);
  run.simulation.power('cp-1', 'off');

  expect(await run.work(REBOOT)).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm w-1') });
  expect(await run.work({ verb: 'drill', node: 'w-1' })).toMatchObject({
    exit: 4,
    message: expect.stringContaining('no drill'),
  });
});

test('a confirmed reboot that does not end gives no advice to repeat it', async () => {
  const run = await edited(FILE, { confirmed: ['w-1'] });
  run.simulation.power('cp-1', 'off');

  const { exit, hint } = await run.work(REBOOT);

  expect(exit).toBe(5);
  expect(hint).not.toContain('run the same command again');
});
