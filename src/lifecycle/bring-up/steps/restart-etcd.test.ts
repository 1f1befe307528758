import {
  away,
  ETCD_LEFT,
  foreign,
  maintenance,
  NO_ETCD,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { restartEtcd } from './restart-etcd.ts';

testJudge(restartEtcd, {}, [
  ['its etcd joins', seen(secure('cp-1', NO_ETCD)), 'done', 'starts again'],
  ['a member again', seen(secure('cp-1', VOTER)), 'done', 'starts again'],
  ['its etcd has left', seen(secure('cp-1', ETCD_LEFT)), 'pending', 'to reboot'],
  ['its etcd was not read', seen(secure('cp-1', RUNNING)), 'pending', 'to start'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', NO_ETCD)), 'pending', 'to answer again'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer again'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
]);

testAdmit(restartEtcd, {}, [
  ['running', seen(secure('cp-1', RUNNING, ETCD_LEFT)), 'go'],
  ['it reboots already', seen(secure('cp-1', stage('rebooting'), ETCD_LEFT)), 'to be running'],
  ['its stage was not read', seen(secure('cp-1', ETCD_LEFT)), 'to be running'],
  ['away', seen(away('cp-1')), 'to be running'],
]);
