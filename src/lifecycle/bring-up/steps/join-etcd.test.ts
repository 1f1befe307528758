import { read } from '../../../observe/facts/observation.ts';
import {
  away,
  ETCD_FAILED,
  ETCD_LEFT,
  foreign,
  LEARNER,
  maintenance,
  NO_ETCD,
  secure,
  seen,
  SICK_VOTER,
  SILENT_ETCD,
  testJudge,
  VOTER,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { joinEtcd } from './join-etcd.ts';

const self = { id: 'a1', hostname: 'cp-1', learner: true, peerUrls: [] };
const OLD_LEARNER: Facts = {
  etcd: read(
    { kind: 'member', service: 'Running', healthy: true, self, members: [self], learnerSince: -12 * 60_000 },
    'test',
  ),
};

testJudge(joinEtcd, {}, [
  ['a healthy voter', seen(secure('cp-1', VOTER)), 'done', 'healthy voting member'],
  ['a learner carries no quorum', seen(secure('cp-1', LEARNER)), 'pending', 'to become a voting member'],
  ['a learner that Talos no longer promotes', seen(secure('cp-1', OLD_LEARNER)), 'replan', 'stays a learner'],
  ['a voter that is not healthy', seen(secure('cp-1', SICK_VOTER)), 'pending', 'to become healthy'],
  ['an etcd that does not answer', seen(secure('cp-1', SILENT_ETCD)), 'pending', 'no leader'],
  ['no etcd yet', seen(secure('cp-1', NO_ETCD)), 'pending', 'Preparing'],
  ['an etcd service that failed', seen(secure('cp-1', ETCD_FAILED)), 'pending', 'no image'],
  ['an etcd that has left', seen(secure('cp-1', ETCD_LEFT)), 'replan', 'has left'],
  ['another node joins first', seen(secure('cp-1', NO_ETCD), secure('cp-2', LEARNER)), 'pending', 'one new member'],
  [
    'another node stays a learner',
    seen(secure('cp-1', NO_ETCD), secure('cp-2', OLD_LEARNER)),
    'replan',
    'cp-2 stays a learner',
  ],
  ['a voter elsewhere is not this one', seen(secure('cp-1', NO_ETCD), secure('cp-2', VOTER)), 'pending', 'to join'],
  ['its etcd was not read', seen(secure('cp-1')), 'pending', 'not told'],
  ['in maintenance', seen(maintenance('cp-1')), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
  ['not looked for', seen(), 'pending', 'to answer'],
]);
