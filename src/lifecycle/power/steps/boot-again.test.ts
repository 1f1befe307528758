import { expect, test } from 'vitest';
import {
  away,
  boot,
  LEARNER,
  maintenance,
  NOT_READY,
  READY,
  registered,
  RUNNING,
  secure,
  seen,
  stage,
  stepOf,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { restartNode, rollBack } from './boot-again.ts';

const WELL = { bootId: '1', wasVoter: true, wasReady: true, cni: 'flannel' };
const TALOS = { talos: read('v1.13.9', 'test') };

testJudge(restartNode, WELL, [
  ['it is back', seen(secure('cp-1', RUNNING, VOTER, READY, boot('2'), TALOS)), 'done', 'rebooted into Talos v1.13.9'],
  ['not asked yet', seen(secure('cp-1', RUNNING, VOTER, READY, boot('1'))), 'pending', 'to reboot'],
  ['its boot is not known', seen(secure('cp-1', RUNNING, VOTER, READY)), 'pending', 'to report its boot id'],
  ['it boots', seen(secure('cp-1', stage('booting'), VOTER, READY, boot('2'))), 'pending', 'to finish booting'],
  ['not a voter yet', seen(secure('cp-1', RUNNING, LEARNER, READY, boot('2'))), 'pending', 'is a learner'],
  ['not Ready yet', seen(secure('cp-1', RUNNING, VOTER, NOT_READY, boot('2'))), 'pending', 'kubelet stopped'],
  [
    'the Ready status predates the reboot',
    seen(secure('cp-1', RUNNING, VOTER, registered({ bootId: '1' }), boot('2'))),
    'pending',
    'to report after the reboot',
  ],
  [
    'the cordon of Talos is still there',
    seen(secure('cp-1', RUNNING, VOTER, registered({ schedulable: false }), boot('2'))),
    'pending',
    'to be uncordoned',
  ],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'came up without its config'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again (no answer)'],
]);

testJudge(restartNode, { bootId: '1', wasVoter: false, wasReady: false }, [
  [
    'it was already unhealthy before the reboot',
    seen(secure('cp-1', RUNNING, NOT_READY, boot('2'))),
    'done',
    'rebooted into Talos',
  ],
]);

testAdmit(restartNode, WELL, [
  ['it runs', seen(secure('cp-1', RUNNING, boot('1'))), 'go'],
  ['its boot hangs', seen(secure('cp-1', stage('booting'), boot('1'))), 'go'],
  ['it has rebooted already', seen(secure('cp-1', stage('booting'), boot('2'))), 'to recover from its reboot'],
  ['it is being upgraded', seen(secure('cp-1', stage('upgrading'), boot('1'))), 'to finish upgrading'],
  ['away', seen(away('cp-1')), 'to answer'],
]);

testJudge(rollBack, { ...WELL, talos: 'v1.13.9' }, [
  [
    'it is back with the previous version',
    seen(secure('cp-1', RUNNING, VOTER, READY, boot('2'), { talos: read('v1.13.8', 'test') })),
    'done',
    'rebooted into Talos v1.13.8',
  ],
  ['not asked yet', seen(secure('cp-1', RUNNING, VOTER, READY, boot('1'), TALOS)), 'pending', 'to reboot'],
]);

test('the hint for a node that stays down names the boot entries to choose and to avoid', () => {
  const judgement = restartNode.judge(stepOf(restartNode, {}), seen(away('cp-1')));

  expect(judgement).toMatchObject({ hint: expect.stringMatching(/only a Talos version.*Never choose .*"Reset"/) });
});
