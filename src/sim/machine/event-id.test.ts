import { expect, test } from 'vitest';
import { nextEventId } from './event-id.ts';

test('an event id has the length of an xid, and starts with the time, machine and process', () => {
  // xid's own example is 9m4e2mr0ui3e8a215n4g: 1300816219 s, machine 60f486, process e428, counter 4271561.
  const first = nextEventId({ at: 1_300_816_219_000, process: '60f486e428' });

  expect(first).toHaveLength(20);
  expect(first.slice(0, 14)).toBe('9m4e2mr0ui3e8a');
});

test('event ids keep increasing within one second, after the clock is set back, and across a reboot', () => {
  const first = nextEventId({ at: 5_000_000, process: 'ffffffffff' });
  const second = nextEventId({ at: 5_000_000, process: 'ffffffffff' }, first);
  const third = nextEventId({ at: 1_000_000, process: 'ffffffffff' }, second);
  const rebooted = nextEventId({ at: 5_001_000, process: '0000000000' });

  expect([rebooted, third, first, second].toSorted()).toEqual([first, second, third, rebooted]);
});
