import { beforeAll } from 'vitest';
import { setLateness } from './fault-schedules.ts';

/**
 * For a file whose many rows ask what a run decides, and not when: its runs poll a fifth as often. Most of a simulated run's processor time goes into polls
 * that find no change.
 */
export function pollSeldom(): void {
  beforeAll(() => {
    setLateness(5);
    return () => setLateness(1);
  });
}
