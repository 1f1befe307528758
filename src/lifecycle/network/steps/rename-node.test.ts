import {
  away,
  boot,
  kubernetesNode,
  LEARNER,
  maintenance,
  READY,
  registered,
  RUNNING,
  secure,
  seen,
  testAdmit,
  testJudge,
  VOTER,
  withApi,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { renameNode } from './rename-node.ts';

const args = { from: 'old', changes: ['hostname'], places: ['p1'], role: 'controlplane', cni: 'flannel' };

function called(hostname: string): Facts {
  return { identity: read({ macs: [], hostname }, 'test') };
}

const RENAMED = secure('cp-1', RUNNING, VOTER, READY, boot('2'), called('cp-1'));

testJudge(renameNode, args, [
  [
    'it has its old name',
    seen(secure('cp-1', RUNNING, VOTER, READY, called('old'))),
    'pending',
    'reboot with its new name',
  ],
  [
    'Kubernetes knows only the old name',
    seen(secure('cp-1', RUNNING, VOTER, registered({ name: 'old' }), called('cp-1'))),
    'pending',
    'the Node cp-1 to be registered',
  ],
  [
    'both Nodes are there',
    withApi(seen(RENAMED), kubernetesNode({ name: 'old' })),
    'pending',
    'the Node old to be deleted',
  ],
  ['the API is silent', seen(RENAMED), 'pending', 'the Node old to be deleted'],
  ['the old Node is gone', withApi(seen(RENAMED), kubernetesNode()), 'done', 'old is now named cp-1'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'came up without its config'],
]);

testAdmit(renameNode, args, [
  ['all are well', seen(secure('cp-1', RUNNING, VOTER, boot('1'))), 'go'],
  ['etcd is not whole', seen(secure('cp-1', RUNNING, LEARNER, boot('1'))), 'healthy etcd member'],
]);
