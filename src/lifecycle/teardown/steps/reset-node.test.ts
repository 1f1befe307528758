import { expect, test } from 'vitest';
import {
  away,
  boot,
  maintenance,
  NO_ETCD,
  READY,
  RUNNING,
  secure,
  seen,
  stage,
  stepOf,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { requestOf, resetNode } from './reset-node.ts';
import type { StepArguments } from '../../core/step/step.ts';

const before = seen(secure('cp-1', RUNNING, VOTER, READY, boot('1')));
const ASKED = { bootId: '1', end: 'maintenance', silenceMs: 360_000 };

function goneFor(ms: number): Observation {
  const node = away('cp-1');
  const reached = { ...node.reached, away: [{ isUp: false, since: 0 }] } as typeof node.reached;
  return { ...seen({ ...node, reached }), at: ms };
}

testJudge(resetNode, ASKED, [
  ['it is in maintenance mode', seen(maintenance('cp-1')), 'done', 'in maintenance mode at 10.0.4.101'],
  ['it is drained', before, 'pending', 'to be wiped'],
  ['it boots', goneFor(600_000), 'pending', 'to come up in maintenance', { before }],
  ['it came back as it was', seen(secure('cp-1', RUNNING, boot('2'))), 'failed', 'was not wiped'],
]);

testJudge(resetNode, { ...ASKED, systemDisk: true }, [
  ['nothing is left to boot from', goneFor(600_000), 'done', 'boot only from the network', { before, accepted: 1 }],
  ['it may never have got the call', goneFor(600_000), 'failed', 'cannot tell whether', { before }],
  [
    'its firmware may still be searching for a boot device',
    goneFor(60_000),
    'pending',
    'to come up in maintenance',
    { before },
  ],
]);

testJudge(resetNode, { ...ASKED, end: 'off' }, [
  ['off', goneFor(360_000), 'done', 'no longer responding', { before, accepted: 1 }],
  ['it may be rebooting', goneFor(1_000), 'pending', 'to stay powered off', { before, accepted: 1 }],
  ['silent, and no answer to the call', goneFor(360_000), 'failed', 'cannot tell whether', { before }],
  ['it is back with its config', seen(secure('cp-1', RUNNING, boot('2'))), 'failed', 'instead of switching off'],
  ['it is back without its config', seen(maintenance('cp-1')), 'failed', 'instead of switching off'],
]);

testJudge(resetNode, { ...ASKED, end: 'back', endsEtcd: true }, [
  ['it has not rebooted', seen(secure('cp-1', RUNNING, NO_ETCD, boot('1'))), 'pending', 'to be wiped'],
  ['it waits for a bootstrap', seen(secure('cp-1', stage('booting'), NO_ETCD, boot('2'))), 'done', 'without etcd'],
  ['it still has etcd', seen(secure('cp-1', RUNNING, VOTER, boot('2'))), 'failed', 'was not wiped'],
]);

testAdmit(resetNode, ASKED, [
  ['it runs', before, 'go'],
  ['another sequence runs', seen(secure('cp-1', stage('rebooting'), boot('1'))), 'to finish rebooting'],
]);

test.each<[string, StepArguments, object]>([
  [
    'user disks alone leave the system disk as it is',
    { disks: ['/dev/sdb'], end: 'back' },
    { mode: 'user-disks', userDisks: ['/dev/sdb'], partitions: [], reboot: true },
  ],
  [
    'a volume and a disk',
    { volumes: ['STATE'], disks: ['/dev/sdb'] },
    { mode: 'all', partitions: [{ label: 'STATE', wipe: true }], userDisks: ['/dev/sdb'] },
  ],
  [
    'the system disk',
    { systemDisk: true, end: 'off' },
    { mode: 'system-disk', partitions: [], userDisks: [], reboot: false },
  ],
  ['the system disk and another', { systemDisk: true, disks: ['/dev/sdb'] }, { mode: 'all', partitions: [] }],
])('the reset request sent to Talos: %s', (_what, args, request) => {
  expect(requestOf(stepOf(resetNode, args))).toMatchObject(request);
});
