import { expect, test } from 'vitest';
import { AbsenceLog } from './absence-log.ts';

test('a way that is closed on this computer is told from a machine that is silent', () => {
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
