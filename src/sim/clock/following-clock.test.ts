import { expect, test } from 'vitest';
import { sleep, type Clock } from '../../base/system.ts';
import { createFollowingClock, shareClockInProcess } from './following-clock.ts';

test("timers in the simulation's process still fire, and can be cancelled, after the simulation has ended", async () => {
  const address = { host: '127.0.0.1', port: 0 };
  const stopped: Clock = { now: () => 0, setTimer: () => () => undefined };
  const end = shareClockInProcess(address, stopped, 1_000);
  const clock = createFollowingClock(address, 1_000);
  const fired: string[] = [];
  clock.setTimer(1_000, () => fired.push('kept'));
  const cancel = clock.setTimer(1_000, () => fired.push('cancelled'));

  end();
  cancel();
  await sleep(clock, 5_000);

  expect(fired).toEqual(['kept']);
});
