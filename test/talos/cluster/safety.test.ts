/** What keeps a node from harming the computer. No node is started here: the guard is given a program that only prints. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { noteSkip, real } from '../../support/real.ts';
import { changedSettings, readHostSettings } from './host-settings.ts';

const program = real('node-parts');
const isRoot = process.getuid?.() === 0;
if (!isRoot) noteSkip('needs root, for a mount namespace');

describe.skipIf(program === undefined || !isRoot)('the guard of a node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ichor-guard-'));
  afterAll(() => rmSync(folder, { recursive: true }));

  /** In a root of memory with its own /proc, whose settings are read-only but for `writable`. */
  function startBehindGuard({ before = '', writable = '' }) {
    copyFileSync(program ?? '', join(folder, 'guard'));
    const script = `cd ${folder}; mkdir -p root; mount -t tmpfs tmpfs root; cp guard /bin/busybox root; cd root
      mkdir proc disk; mount -t proc proc proc
      for path in proc/sys/* proc/sysrq-trigger proc/irq proc/bus; do
        [ ! -e $path ] || [ $path = "${writable}" ] || { mount --bind $path $path; mount -o remount,bind,ro $path; }
      done
      ${before}
      exec chroot . /guard /busybox echo started`;

    return spawnSync('unshare', ['--mount', '--net', '--pid', '--fork', 'sh', '-ec', script], { encoding: 'utf8' });
  }

  test('starts a program that sees only memory and can write only the settings of its own network', () => {
    expect(startBehindGuard({ writable: 'proc/sys/net' })).toMatchObject({ status: 0, stdout: 'started\n' });
  });

  test.each([
    [
      'a mount whose source is a device',
      { before: 'mount -t tmpfs /dev/made-up disk' },
      'a real mount is visible: /dev/made-up',
    ],
    ['another kind of file system', { before: 'mount -t ramfs none disk' }, 'a real mount is visible: none on /disk'],
    ['a writable /sys', { before: 'mount -t sysfs sysfs disk' }, 'kernel settings are writable: /disk'],
    ['writable kernel settings', { writable: 'proc/sys/vm' }, 'kernel settings are writable: /proc/sys/vm'],
  ])('refuses to start it with %s', (_, flaw, reason) => {
    expect(startBehindGuard(flaw)).toMatchObject({ status: 1, stdout: '', stderr: expect.stringContaining(reason) });
  });
});

test.skipIf(process.platform !== 'linux')(
  'the comparison covers what machined and the kubelet write, and names a change',
  () => {
    const before = readHostSettings();
    const after = { ...before, '/proc/sys/kernel/panic': 'other', '/proc/sys/net/ipv4/conf/new/forwarding': '1' };

    expect(Object.keys(before)).toEqual(
      expect.arrayContaining(['/proc/sys/vm/overcommit_memory', '/proc/sys/fs/aio-max-nr']),
    );
    expect(changedSettings(before, after)).toEqual([
      `/proc/sys/kernel/panic: ${before['/proc/sys/kernel/panic']} → other`,
    ]);
  },
);
