import {
  away,
  ETCD_FAILED,
  LEARNER,
  NO_ETCD,
  RUNNING,
  secure,
  seen,
  SICK_VOTER,
  SILENT_ETCD,
  stage,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { recoverEtcd } from './recover-etcd.ts';

const ARGS = { controlPlanes: ['cp-1', 'cp-2'], confirmed: [], snapshot: 'etcd.db' };
const EMPTY = secure('cp-1', stage('booting'), NO_ETCD);

testJudge(recoverEtcd, ARGS, [
  ['a healthy voter', seen(secure('cp-1', VOTER)), 'done', 'is healthy'],
  ['a learner is no voter', seen(secure('cp-1', LEARNER)), 'pending', 'etcd on cp-1'],
  ['a voter that is not healthy', seen(secure('cp-1', SICK_VOTER)), 'pending', 'to become healthy'],
  ['no etcd yet', seen(EMPTY), 'pending', 'to start'],
  ['its etcd was not read', seen(secure('cp-1')), 'pending', 'to start'],
]);

testAdmit(recoverEtcd, ARGS, [
  ['no control plane has etcd', seen(EMPTY, secure('cp-2', NO_ETCD)), 'go'],
  ['the other one still has data', seen(EMPTY, secure('cp-2', SILENT_ETCD)), 'etcd on cp-2 to answer'],
  ['the other one is away', seen(EMPTY, away('cp-2')), 'no etcd data on cp-2'],

  ['its etcd failed after that', seen(secure('cp-1', RUNNING, ETCD_FAILED), secure('cp-2', NO_ETCD)), 'go'],
]);
