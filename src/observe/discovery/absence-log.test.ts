import { expect, test } from 'vitest';
import { AbsenceLog } from './absence-log.ts';

test('a connection blocked on this computer is distinguished from a machine that does not respond', () => {
  const log = new AbsenceLog();

  log.note('cp-1', ['no-route', 'barred'], 1);
  log.note('cp-1', ['no-route', 'barred'], 2);
  log.note('cp-1', ['no-route', 'filtered'], 3);
  log.note('cp-1', ['refused'], 4);

  expect(log.of('cp-1')).toEqual([
    { isUp: false, barrier: 'no-route', since: 1 },
    { isUp: false, since: 3 },
    { isUp: true, since: 4 },
  ]);
});
