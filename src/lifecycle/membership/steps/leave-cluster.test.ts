import {
  away,
  kubernetesNode,
  LEARNER,
  secure,
  seen,
  SICK_VOTER,
  testAdmit,
  testJudge,
  VOTER,
  withApi,
} from '../../../../test/support/step-table.ts';
import { deleteNode, removeMember } from './leave-cluster.ts';

/** `LISTED` is in the member list of the `VOTER` fixture, and `GONE` is not. */
const LISTED = { memberId: '00000000000000a1' };
const GONE = { memberId: '00000000000000b2' };

testJudge(removeMember, GONE, [
  ['the others do not know it', seen(away('cp-1'), secure('cp-2', VOTER)), 'done', 'remaining members: 1'],
  ['no etcd answers', seen(away('cp-1')), 'pending', 'a control plane whose etcd answers'],
  ['only a learner answers', seen(away('cp-1'), secure('cp-2', LEARNER)), 'pending', 'whose etcd answers'],
]);

testJudge(removeMember, LISTED, [
  ['the others still list it', seen(away('cp-1'), secure('cp-2', VOTER)), 'pending', 'cp-1 to be removed from etcd'],
]);

testAdmit(removeMember, GONE, [
  ['it is gone', seen(away('cp-1')), 'go'],
  ['it answers: it can leave by itself', seen(secure('cp-1', SICK_VOTER)), 'cp-1 to be gone'],
]);

testJudge(deleteNode, { name: 'cp-1' }, [
  ['there is no such Node', withApi(seen(), kubernetesNode({ name: 'cp-2' })), 'done', 'Node deleted'],
  ['it is still there', withApi(seen(), kubernetesNode()), 'pending', 'to be deleted'],
  ['the API is silent', seen(), 'pending', 'the API is silent'],
]);

testAdmit(deleteNode, { name: 'cp-1' }, [
  ['the machine is gone', seen(away('cp-1')), 'go'],
  ['a running kubelet would lose its Node', seen(secure('cp-1')), 'cp-1 to be gone'],
]);
