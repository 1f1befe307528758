import { away, foreign, maintenance, mistaken, secure, seen, testJudge } from '../../../../test/support/step-table.ts';
import { reachNode } from './reach-node.ts';

testJudge(reachNode, {}, [
  ['in maintenance', seen(maintenance('cp-1')), 'done', 'in maintenance mode at 10.0.4.101'],
  ['with its config', seen(secure('cp-1')), 'done', "with this cluster's certificates"],
  ['another cluster answers', seen(foreign('cp-1')), 'failed', 'belongs to another cluster'],
  ['another machine answers', seen(mistaken('cp-1')), 'failed', 'a different machine answers at'],
  ['away', seen(away('cp-1')), 'pending', 'to answer (no answer)'],
  ['only another node answers', seen(secure('cp-2')), 'pending', 'not observed yet'],
]);
