import { read } from '../../../observe/facts/observation.ts';
import {
  away,
  foreign,
  maintenance,
  RUNNING,
  secure,
  seen,
  stage,
  testJudge,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { waitConfigured } from './wait-configured.ts';

const DISK: Facts = { systemDisk: read({ devPath: '/dev/sda', serial: 'S1' }, 'test') };
const FROM_MEMORY: Facts = { systemDisk: read(null, 'test') };
const FAILED: Facts = { install: read({ failure: 'no disk matched' }, 'test') };

function unmet(name: string, reason: string): Facts {
  return stage('running', { ready: false, unmet: [{ name, reason }] });
}

testJudge(waitConfigured, { installs: true, disk: '/dev/sda' }, [
  ['it runs from its disk', seen(secure('cp-1', RUNNING, DISK)), 'done', 'running from /dev/sda'],
  ['it installs', seen(secure('cp-1', stage('installing'), DISK)), 'pending', 'to be installed'],
  ['it reboots', seen(secure('cp-1', stage('rebooting'), DISK)), 'pending', 'to finish rebooting'],
  ['it has yet to reboot', seen(secure('cp-1', unmet('reboot', 'installed'), DISK)), 'pending', 'from disk'],
  ['Talos tries again', seen(secure('cp-1', unmet('install', 'failed: no route'), DISK)), 'pending', 'no route'],
  ['it runs from memory', seen(secure('cp-1', RUNNING, FROM_MEMORY)), 'pending', 'runs from memory'],
  ['the install failed', seen(secure('cp-1', stage('installing'), FAILED)), 'failed', 'no disk matched'],
  ['it fell back', seen(maintenance('cp-1')), 'failed', 'returned to maintenance mode'],
  ['its disk was not read', seen(secure('cp-1', RUNNING)), 'pending', 'to report its system disk'],
  ['its stage was not read', seen(secure('cp-1', DISK)), 'pending', 'to report its stage'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to come back'],
  ['away', seen(away('cp-1')), 'pending', 'to come back'],
]);

const LINK = '/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi0';

function linkedTo(name: string) {
  const disk = {
    name,
    devPath: `/dev/${name}`,
    sizeBytes: 1,
    readonly: false,
    cdrom: false,
    contents: [],
    symlinks: [LINK],
  };
  return seen(secure('cp-1', RUNNING, DISK, { disks: read([disk], 'test') }));
}

testJudge(waitConfigured, { installs: true, disk: '/dev/sdb', diskMatch: `"${LINK}" in disk.symlinks` }, [
  ['installed on another disk', linkedTo('sdb'), 'failed', 'selects /dev/sdb'],
  ['the disk has another name now', linkedTo('sda'), 'done', 'from /dev/sda'],
  ['its disks were not read', seen(secure('cp-1', RUNNING, DISK)), 'pending', 'to report its disks'],
]);

testJudge(waitConfigured, { installs: true, disk: '/dev/sdb' }, [
  ['a device name alone proves nothing', linkedTo('sdb'), 'done', 'from /dev/sda'],
]);
