import {
  away,
  foreign,
  LEARNER,
  NO_ETCD,
  secure,
  seen,
  SILENT_ETCD,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { leaveEtcd } from './leave-etcd.ts';

testJudge(leaveEtcd, {}, [
  ['still a learner', seen(secure('cp-1', LEARNER)), 'pending', 'to leave'],
  ['gone', seen(secure('cp-1', NO_ETCD)), 'done', 'not a member'],
  ['promoted meanwhile', seen(secure('cp-1', VOTER)), 'done', 'a voter after all'],
  ['an etcd that does not answer', seen(secure('cp-1', SILENT_ETCD)), 'pending', 'to leave'],
  ['its etcd was not read', seen(secure('cp-1')), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

testAdmit(leaveEtcd, {}, [
  ['a learner', seen(secure('cp-1', LEARNER)), 'go'],
  ['a voter stays', seen(secure('cp-1', VOTER)), 'to answer'],
  ['an etcd that does not answer', seen(secure('cp-1', SILENT_ETCD)), 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'to answer'],
  ['away', seen(away('cp-1')), 'to answer'],
]);
