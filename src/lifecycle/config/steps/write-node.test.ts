import { secure, seen, testJudge } from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { writeNode } from './write-node.ts';

function lacks(key: string) {
  return seen(secure('cp-1', { nodeDrift: read([{ kind: 'not-brought', what: 'taint', key }] as const, 'test') }));
}

testJudge(writeNode, { keys: ['taint gpu'], changes: ['taint gpu:NoSchedule'] }, [
  ['its Node was not read', seen(secure('cp-1')), 'pending', 'to be read'],
  ['the taint is missing', lacks('gpu'), 'pending', 'Kubernetes to accept taint gpu'],
  ['only one that was not planned is missing', lacks('edge'), 'done', 'taint gpu:NoSchedule'],
]);
