import {
  away,
  foreign,
  maintenance,
  mistaken,
  secure,
  seen,
  testAdmit,
  testJudge,
} from '../../../../test/support/step-table.ts';
import { applyConfig } from './apply-config.ts';

const before = seen(maintenance('cp-1', 'boot-1'));
const FELL_BACK = seen(maintenance('cp-1', 'boot-2'));

testJudge(applyConfig, {}, [
  ['it has its config', seen(secure('cp-1')), 'done', 'left maintenance'],
  ['in maintenance', seen(maintenance('cp-1')), 'pending', 'to leave maintenance'],
  ['the call was accepted, nothing has changed', before, 'pending', 'to leave maintenance', { before, accepted: 1 }],
  ['a reboot that was not of this run', FELL_BACK, 'pending', 'to leave maintenance', { before, accepted: 0 }],
  ['it fell back once', FELL_BACK, 'pending', 'its config again', { before, accepted: 1 }],
  ['it fell back twice', FELL_BACK, 'failed', 'cannot be installed', { before, accepted: 2 }],
  ['another cluster answers', seen(foreign('cp-1')), 'failed', 'belongs to another cluster'],
  ['another machine answers', seen(mistaken('cp-1')), 'failed', 'a different machine answers at'],
  ['away', seen(away('cp-1')), 'pending', 'to come back'],
  ['away after the call', seen(away('cp-1')), 'pending', 'to come back', { before, accepted: 1 }],
  ['not looked for', seen(), 'pending', 'not observed yet'],
]);

testAdmit(applyConfig, {}, [
  ['in maintenance', seen(maintenance('cp-1')), 'go'],
  ['away', seen(away('cp-1')), 'to answer (no answer)'],
  ['away after the call', seen(away('cp-1')), 'to come back', 1],
  ['another cluster answers', seen(foreign('cp-1')), 'to answer'],
  ['it has its config', seen(secure('cp-1')), 'to answer'],
]);
