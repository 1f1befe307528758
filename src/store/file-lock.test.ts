import { expect, test } from 'vitest';
import { isOwnerGone } from './file-lock.ts';

test.each([
  ['a dead run on a Mac that has changed its name', true, { isMac: true, isAlive: false, isOfLinux: false }],
  ['a live run on that Mac', false, { isMac: true, isAlive: true, isOfLinux: false }],
  ['a container on that Mac', false, { isMac: true, isAlive: false, isOfLinux: true }],
  ['another computer with a shared folder', false, { isMac: false, isAlive: false, isOfLinux: false }],
])('the lock of %s is taken over: %s', (_, isTaken, { isMac, isAlive, isOfLinux }) => {
  const isGone = isOwnerGone({
    directory: 'state',
    host: 'mac.home',
    isAlive: () => isAlive,
    isOnMacDisk: () => isMac,
  });

  expect(isGone({ pid: 7, host: 'mac.office', since: 0, command: 'ichor apply' }, false, isOfLinux)).toBe(isTaken);
});
