import { expect, test } from 'vitest';
import { createManualClock } from '../../../../test/support/manual-clock.ts';
import { HeadStart } from './control-planes-first.ts';

test('workers start one second after the last control plane', async () => {
  const clock = createManualClock();
  const headStart = new HeadStart(clock, ['apply-config/cp-1', 'apply-config/cp-2']);

  headStart.markBegun('apply-config/cp-1');
  headStart.markBegun('apply-config/w-1');
  await clock.advance(2_000);
  expect(headStart.isOver()).toBe(false);

  headStart.markBegun('apply-config/cp-2');
  await clock.advance(999);
  expect(headStart.isOver()).toBe(false);

  await clock.advance(1);

  expect(headStart.isOver()).toBe(true);
});

test('a control plane that never starts delays the workers by at most five seconds', async () => {
  const clock = createManualClock();
  const headStart = new HeadStart(clock, ['apply-config/cp-1']);

  await clock.advance(4_999);
  expect(headStart.isOver()).toBe(false);
  await clock.advance(1);

  expect(headStart.isOver()).toBe(true);
});

test('workers start at once if there are no control plane steps', () => {
  expect(new HeadStart(createManualClock(), []).isOver()).toBe(true);
});
