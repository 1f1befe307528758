/** The implementations of what comes in as an argument elsewhere. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { monotonic, systemRandom, wallClock } from './system.ts';

test('random bytes come in any number, beyond what the platform gives at once', () => {
  const bytes = systemRandom.bytes(200_001);
  const pieces = [bytes.subarray(0, 64), bytes.subarray(65_536, 65_600), bytes.subarray(-64)];

  expect(bytes).toHaveLength(200_001);
  for (const piece of pieces) expect(new Set(piece).size).toBeGreaterThan(16);
});

test.each([8, -8])(
  "when the system's clock is set by %i hours, the time of day follows and durations do not",
  (hours) => {
    const [corrected, timerStart] = [wallClock.now() + hours * 3_600_000, monotonic(wallClock)];
    onTestFinished(() => void vi.useRealTimers());

    vi.setSystemTime(corrected);

    expect(wallClock.now()).toBe(corrected);
    expect(Math.abs(monotonic(wallClock) - timerStart)).toBeLessThan(3_600_000);
  },
);
