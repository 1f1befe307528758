/** Reboots and drills while the control plane is away. */
import { expect, test } from 'vitest';
import { edited, FILE } from '../../../support/edited-cluster.ts';

const REBOOT = { verb: 'reboot', node: 'w-1' } as const;

test('a worker is not rebooted without a confirmation, and never for a drill', async () => {
  const run = await edited(FILE);
  run.simulation.power('cp-1', 'off');

  expect(await run.work(REBOOT)).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm reboot:w-1') });
  expect(await run.work({ verb: 'drill', node: 'w-1' })).toMatchObject({
    exit: 4,
    message: expect.stringContaining('cannot run a drill'),
  });
});

test('a confirmed reboot that does not end gives no advice to repeat it', async () => {
  const run = await edited(FILE, { confirmed: ['reboot:w-1'] });
  run.simulation.power('cp-1', 'off');

  const { exit, hint } = await run.work(REBOOT);

  expect(exit).toBe(5);
  expect(hint).not.toMatch(/run the same command again/i);
});

test('a dry run shows the reboot, and the confirmation that it needs', async () => {
  const run = await edited(FILE);
  run.simulation.power('cp-1', 'off');

  const { steps, findings } = await run.preview(REBOOT);

  expect(steps.map(({ kind }) => kind)).toContain('restart-node');
  expect(findings).toContainEqual(
    expect.objectContaining({ rule: 'would-be-refused', hint: expect.stringContaining('--confirm reboot:w-1') }),
  );
});

test.each([
  ['cp-1', true],
  ['w-1', false],
])('a drill of %s says whether there was a time without an API server to ask', async (node, isUnwatched) => {
  const run = await edited(FILE, { confirmed: ['reboot:cp-1'] });

  expect(await run.work({ verb: 'drill', node })).toMatchObject({ exit: 0 });

  const drills = run.events.flatMap((event) => (event.kind === 'drill' ? event.drill : []));
  expect(drills.map(({ unwatchedMs = 0 }) => unwatchedMs > 10_000)).toEqual([isUnwatched]);
});

test('a worker is not switched off without a confirmation', async () => {
  const run = await edited(FILE);
  run.simulation.power('cp-1', 'off');

  const result = await run.work({ verb: 'shutdown', node: 'w-1', force: false });

  expect(result).toMatchObject({ exit: 4, hint: expect.stringContaining('--confirm stop:w-1') });
});
