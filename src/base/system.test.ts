/** Tests the real clock and random source, which other code receives by injection. */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { monotonic, systemRandom, timeoutSignal, wallClock } from './system.ts';

test("the random source can return more bytes than the platform's per-call limit", () => {
  const bytes = systemRandom.bytes(200_001);
  const pieces = [bytes.subarray(0, 64), bytes.subarray(65_536, 65_600), bytes.subarray(-64)];

  expect(bytes).toHaveLength(200_001);
  for (const piece of pieces) expect(new Set(piece).size).toBeGreaterThan(16);
});

test.each([8, -8])('moving the system clock by %i hours changes the time of day, but not durations', (hours) => {
  const corrected = wallClock.now() + hours * 3_600_000;
  const timerStart = monotonic(wallClock);
  onTestFinished(() => void vi.useRealTimers());

  vi.setSystemTime(corrected);

  expect(wallClock.now()).toBe(corrected);
  expect(Math.abs(monotonic(wallClock) - timerStart)).toBeLessThan(3_600_000);
});

test('a timeout that is joined with another signal survives garbage collection', async () => {
  setFlagsFromString('--expose-gc');
  const signal = timeoutSignal(100, new AbortController().signal);
  const aborted = once(signal, 'abort');

  await nextTurn();
  runInNewContext('gc()');
  await aborted;

  expect(signal.reason.name).toBe('TimeoutError');
});

test('many calls can share a timeout without a warning of a leak', () => {
  const warn = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warn.mockRestore());
  const signal = timeoutSignal(60_000, new AbortController().signal);

  for (let call = 0; call < 50; call += 1) signal.addEventListener('abort', () => call);

  expect(warn).not.toHaveBeenCalled();
});
