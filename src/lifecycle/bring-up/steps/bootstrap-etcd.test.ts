import {
  away,
  ETCD_FAILED,
  foreign,
  LEARNER,
  maintenance,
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
import { bootstrapEtcd } from './bootstrap-etcd.ts';

const BOOTING = stage('booting');
const ARGS = { controlPlanes: ['cp-1', 'cp-2'], confirmed: [] };
const EMPTY = secure('cp-1', BOOTING, NO_ETCD);

testJudge(bootstrapEtcd, ARGS, [
  ['a healthy voter', seen(secure('cp-1', VOTER)), 'done', 'is healthy'],
  ['a learner is not a voter', seen(secure('cp-1', LEARNER)), 'pending', 'etcd on cp-1'],
  ['a voter that is not healthy', seen(secure('cp-1', SICK_VOTER)), 'pending', 'to become healthy'],
  ['etcd runs elsewhere', seen(EMPTY, secure('cp-2', VOTER)), 'done', 'on cp-2, so cp-1 joins it'],
  ['an etcd that does not answer', seen(secure('cp-1', SILENT_ETCD)), 'pending', 'no leader'],
  ['etcd on cp-2 does not answer', seen(EMPTY, secure('cp-2', SILENT_ETCD)), 'pending', 'to start'],
  ['an etcd service that failed', seen(secure('cp-1', ETCD_FAILED)), 'pending', 'it failed: no image'],
  ['no etcd yet', seen(EMPTY), 'pending', 'to start'],
  ['its etcd was not read', seen(secure('cp-1')), 'pending', 'to start'],
  ['away', seen(away('cp-1')), 'pending', 'to start'],
]);

testAdmit(bootstrapEtcd, ARGS, [
  ['no control plane has etcd', seen(EMPTY, secure('cp-2', NO_ETCD)), 'go'],
  ['the other one is in maintenance and empty', seen(EMPTY, maintenance('cp-2', 'boot-1', NO_ETCD)), 'go'],
  ['the other one is a member', seen(EMPTY, secure('cp-2', VOTER)), 'etcd on cp-2 to answer'],
  ['the other one is a learner', seen(EMPTY, secure('cp-2', LEARNER)), 'etcd on cp-2 to answer'],
  ['the other one has data', seen(EMPTY, secure('cp-2', SILENT_ETCD)), 'etcd on cp-2 to answer'],
  ['the etcd of the other one was not read', seen(EMPTY, secure('cp-2')), 'no etcd data on cp-2'],
  ['the other one is away', seen(EMPTY, away('cp-2')), 'no etcd data on cp-2'],
  ['another cluster answers for the other one', seen(EMPTY, foreign('cp-2')), 'no etcd data on cp-2'],
  ['the other one was not observed', seen(EMPTY), 'no etcd data on cp-2'],
]);

const ALONE = { controlPlanes: ['cp-1'], confirmed: [] };

testAdmit(bootstrapEtcd, ALONE, [
  ['booting', seen(EMPTY), 'go'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', NO_ETCD)), 'to run its config'],
  ['its stage was not read', seen(secure('cp-1', NO_ETCD)), 'to report its stage'],
  ['its etcd failed after that', seen(secure('cp-1', RUNNING, ETCD_FAILED)), 'go'],
  // Another program is taking the node down, so a call now would be lost.
  ...['rebooting', 'shutting down', 'upgrading', 'resetting'].map(
    (name) => [name, seen(secure('cp-1', stage(name), NO_ETCD)), `cp-1, which is ${name}, to run again`] as const,
  ),
]);

testAdmit(bootstrapEtcd, { ...ARGS, confirmed: ['cp-2'] }, [
  ['the user says that the other one is gone', seen(EMPTY, away('cp-2')), 'go'],
  ['cp-2 is declared lost but has etcd', seen(EMPTY, secure('cp-2', VOTER)), 'etcd on cp-2 to answer'],
]);
