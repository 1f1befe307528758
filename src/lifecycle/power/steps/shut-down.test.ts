import {
  away,
  boot,
  maintenance,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
} from '../../../../test/support/step-table.ts';
import type { Observation } from '../../../observe/facts/observation.ts';
import { shutDown } from './shut-down.ts';
import type { AwayPhase } from '../../../observe/facts/port-state.ts';

const before = seen(secure('cp-1', RUNNING));

function awaySince(...phases: readonly Pick<AwayPhase, 'isUp'>[]): Observation {
  const node = away('cp-1');
  return seen({
    ...node,
    reached: { ...node.reached, away: phases.map((phase) => ({ ...phase, since: 0 })) } as typeof node.reached,
  });
}

testJudge(shutDown, {}, [
  ['no sign of it', awaySince({ isUp: true }, { isUp: false }), 'done', 'no longer responding', { before }],
  ['its API is closed', awaySince({ isUp: true }), 'pending', 'its system is still up', { before }],
  ['it stops its pods', seen(secure('cp-1', stage('shutting down'))), 'pending', 'to stop its pods', { before }],
  ['it could not be asked', awaySince({ isUp: false }), 'pending', 'to answer'],
]);

testJudge(shutDown, { isManual: true }, [
  [
    'its container was started again',
    seen(secure('cp-1', RUNNING, boot('b'))),
    'failed',
    'started again',
    { before: seen(secure('cp-1', RUNNING, boot('a'))) },
  ],
]);

testAdmit(shutDown, {}, [
  ['it runs', before, 'go'],
  ['an upgrade writes', seen(secure('cp-1', stage('upgrading'))), 'to finish upgrading'],
  ['in maintenance', seen(maintenance('cp-1')), 'to answer'],
]);
