import {
  away,
  foreign,
  LEARNER,
  maintenance,
  NO_ETCD,
  RUNNING,
  secure,
  seen,
  SILENT_ETCD,
  stage,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { resetEtcd } from './reset-etcd.ts';

const ARGS = { volumes: ['EPHEMERAL'] };

testJudge(resetEtcd, ARGS, [
  ['no data is left', seen(secure('cp-1', NO_ETCD)), 'done', 'no etcd data'],
  ['still a member', seen(secure('cp-1', VOTER)), 'pending', 'to be wiped'],
  ['still a learner', seen(secure('cp-1', LEARNER)), 'pending', 'to be wiped'],
  ['data that does not answer', seen(secure('cp-1', SILENT_ETCD)), 'pending', 'to be wiped'],
  ['its etcd was not read', seen(secure('cp-1', RUNNING)), 'pending', 'not told'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', NO_ETCD)), 'pending', 'to answer again'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer again'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
]);

testAdmit(resetEtcd, ARGS, [
  ['running', seen(secure('cp-1', RUNNING)), 'go'],
  ['an etcd without majority keeps it booting', seen(secure('cp-1', stage('booting'))), 'go'],
  ['it reboots already', seen(secure('cp-1', stage('rebooting'))), 'to finish rebooting'],
  ['its stage was not read', seen(secure('cp-1')), 'to finish'],
  ['away', seen(away('cp-1')), 'to answer'],
]);
