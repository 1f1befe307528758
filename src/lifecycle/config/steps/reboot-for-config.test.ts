import {
  away,
  boot,
  LEARNER,
  maintenance,
  READY,
  registered,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  VOTER,
  WAITS_FOR_CNI,
} from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { rebootForConfig } from './reboot-for-config.ts';

const ENV: ConfigDifference = { document: 'v1alpha1', path: 'machine.env.A', change: 'added', place: 'p1' };
const OLD = { config: read({ digest: 'a', wantedDigest: 'b', differences: [ENV] }, 'test') };
const NEW = { config: read({ digest: 'b', wantedDigest: 'b', differences: [] }, 'test') };
const args = { changes: ['machine.env.A'], places: ['p1'], role: 'controlplane', cni: 'flannel', cordoned: false };
const before = seen(secure('cp-1', boot('1')));

testJudge(rebootForConfig, args, [
  [
    'it is back',
    seen(secure('cp-1', RUNNING, NEW, VOTER, registered({ bootId: '2' }), boot('2'))),
    'done',
    'in effect now',
  ],
  ['not rebooted yet', seen(secure('cp-1', RUNNING, OLD, VOTER, READY, boot('1'))), 'pending', 'to reboot', { before }],
  [
    'it rebooted with another config',
    seen(secure('cp-1', RUNNING, OLD, VOTER, READY, boot('2'))),
    'failed',
    'still runs its previous config',
    { before },
  ],
  ['it boots', seen(secure('cp-1', stage('booting'), NEW, boot('2'))), 'pending', 'to finish booting'],
  ['not a voter yet', seen(secure('cp-1', RUNNING, NEW, LEARNER, READY, boot('2'))), 'pending', 'is a learner'],
  [
    'Ready is what the kubelet said before the reboot',
    seen(secure('cp-1', RUNNING, NEW, VOTER, registered({ bootId: '1' }), boot('2'))),
    'pending',
    'to report after the reboot',
  ],
  [
    'the cordon of Talos is still there',
    seen(secure('cp-1', RUNNING, NEW, VOTER, registered({ schedulable: false }), boot('2'))),
    'pending',
    'to be uncordoned',
  ],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'came up without its config'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
]);

testJudge(rebootForConfig, { ...args, cni: 'none' }, [
  ['no CNI is there yet', seen(secure('cp-1', RUNNING, NEW, VOTER, WAITS_FOR_CNI, boot('2'))), 'done', 'in effect now'],
]);

testJudge(rebootForConfig, { ...args, cni: 'runs' }, [
  ['its CNI starts', seen(secure('cp-1', RUNNING, NEW, VOTER, WAITS_FOR_CNI, boot('2'))), 'pending', 'no CNI'],
]);

testAdmit(rebootForConfig, args, [
  ['it runs', seen(secure('cp-1', RUNNING, VOTER, boot('1'))), 'go'],
  [
    'etcd is not whole',
    seen(secure('cp-1', RUNNING, LEARNER, boot('1'))),
    'every control plane to be a healthy etcd member',
  ],
]);
