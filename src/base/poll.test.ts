import { expect, test } from 'vitest';
import { pollUntil } from './poll.ts';
import type { Clock } from './system.ts';

function jumpingClock(): Clock {
  let now = 0;
  return {
    now: () => now,
    setTimer(ms, callback) {
      now += ms;
      queueMicrotask(callback);
      return () => undefined;
    },
  };
}

test.each([
  ['a state that is there needs no pause', 0, { withinMs: 100, pauseMs: 10 }, 0],
  ['the first reading that is done ends the wait', 25, { withinMs: 100, pauseMs: 10 }, 30],
  ['the last reading is taken when the time is up', Infinity, { withinMs: 100, pauseMs: 10 }, 100],
  ['without time there is one reading', Infinity, { withinMs: 0, pauseMs: 10 }, 0],
  ['the pause may grow', 25, { withinMs: 100, pauseMs: (spentMs: number) => spentMs + 10 }, 30],
])('%s', async (_what, doneAt, times, lastAt) => {
  const clock = jumpingClock();
  const read = async () => clock.now();

  expect(await pollUntil(read, (at) => at >= doneAt, { clock, ...times })).toBe(lastAt);
});

test('an abort ends the wait with its reason', async () => {
  const signal = AbortSignal.abort(new Error('stop'));
  const polling = { clock: jumpingClock(), signal, withinMs: 100, pauseMs: 10 };

  await expect(pollUntil(async () => false, Boolean, polling)).rejects.toBe(signal.reason);
});
