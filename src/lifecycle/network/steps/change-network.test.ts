import {
  away,
  LEARNER,
  NOT_READY,
  READY,
  RUNNING,
  secure,
  seen,
  testAdmit,
  testJudge,
  VOTER,
} from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { changeNetwork } from './change-network.ts';

const GATEWAY = { document: 'LinkConfig/eth0', path: 'routes', change: 'changed', place: 'p1' } as const;
const OLD = { config: read({ digest: 'a', wantedDigest: 'b', differences: [GATEWAY] }, 'test') };
const NEW = { config: read({ digest: 'b', wantedDigest: 'b', differences: [] }, 'test') };
const WELL = { ...RUNNING, ...VOTER, ...READY };

function trial(changes: number, isTried = false, isWanted = isTried) {
  return { configTrial: read({ isTried, isWanted, changes }, 'test') };
}

const args = { changes: ['routes'], places: ['p1'], role: 'controlplane' };
const before = seen(secure('cp-1', WELL, OLD, trial(1)));
const foreignTry = seen(secure('cp-1', WELL, OLD, trial(2, true, false)));

testJudge(changeNetwork, args, [
  ['nothing was sent', before, 'pending', 'to take LinkConfig/eth0 routes'],
  ['it is cut off', seen(away('cp-1')), 'pending', 'to answer', { before }],
  ['it only tries it', seen(secure('cp-1', WELL, NEW, trial(2, true))), 'pending', 'to keep its new network'],
  ['it does not say whether it tries', seen(secure('cp-1', WELL, NEW)), 'pending', 'is in try mode'],
  ['it tries another config', foreignTry, 'pending', 'to finish trying'],
  ['it fell back', seen(secure('cp-1', WELL, OLD, trial(3))), 'failed', 'reverted to its previous network', { before }],
  ['kept, and not Ready', seen(secure('cp-1', WELL, NOT_READY, NEW, trial(3))), 'pending', 'Ready'],
  ['kept, and well', seen(secure('cp-1', WELL, NEW, trial(3))), 'done', 'is healthy; applied: routes', { before }],
]);

testAdmit(changeNetwork, args, [
  ['all are well', before, 'go'],
  ['it tries another config', foreignTry, 'to finish trying'],
  ['another control plane does not vote', seen(...before.nodes, secure('cp-2', LEARNER)), 'healthy etcd member'],
]);
