import {
  away,
  boot,
  foreign,
  HOLDS_ON,
  kubernetesNode,
  maintenance,
  NOT_READY,
  READY,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  UNREGISTERED,
  withApi,
} from '../../../../test/support/step-table.ts';
import { reboot } from './reboot.ts';

const before = seen(secure('cp-1', RUNNING, HOLDS_ON, boot('1')));
const JOINED = seen(secure('cp-1', RUNNING, READY, boot('2')));

testJudge(reboot, { role: 'worker' }, [
  ['it has joined in another boot', JOINED, 'done', 'another boot (2)', { before }],
  ['it has joined, and this run did not reboot it', JOINED, 'done', 'its kubelet has registered'],
  ['it still holds on', before, 'pending', 'to reboot', { before }],
  [
    'another boot is not enough',
    seen(secure('cp-1', RUNNING, UNREGISTERED, boot('2'))),
    'pending',
    'to register',
    { before },
  ],
  ['not Ready yet', seen(secure('cp-1', RUNNING, NOT_READY, boot('2'))), 'pending', 'kubelet stopped', { before }],
  ['it boots', seen(secure('cp-1', stage('booting'), READY)), 'pending', 'to finish booting'],
  ['its stage was not read', seen(secure('cp-1', READY)), 'pending', 'to finish booting'],
  ['its Node was not read', seen(secure('cp-1', RUNNING)), 'pending', 'not told'],
  ['in maintenance', seen(maintenance('cp-1')), 'replan', 'without its config'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer again'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
]);

const FIRST = kubernetesNode({ name: 'cp-2' });

testAdmit(reboot, { role: 'worker' }, [
  ['it holds on, and the new cluster has a Node', withApi(before, FIRST), 'go'],
  ['the new cluster waits for a CNI', withApi(before, { ...FIRST, ready: false, waitsForCni: true }), 'go'],
  ['the new cluster has no Node', withApi(before), 'the first Node'],
  ['its first Node is not Ready', withApi(before, { ...FIRST, ready: false }), 'the first Node'],
  ['the new cluster does not answer', before, 'the API is silent'],
  [
    'it can register without a reboot',
    withApi(seen(secure('cp-1', RUNNING, UNREGISTERED, boot('1'))), FIRST),
    'automatically',
  ],
  ['its boot id was not read', withApi(seen(secure('cp-1', RUNNING, HOLDS_ON)), FIRST), 'to report its boot id'],
  [
    'it reboots already',
    withApi(seen(secure('cp-1', stage('rebooting'), HOLDS_ON, boot('1'))), FIRST),
    'to be running',
  ],
  ['its stage was not read', withApi(seen(secure('cp-1', HOLDS_ON, boot('1'))), FIRST), 'to be running'],
  ['in maintenance', withApi(seen(maintenance('cp-1')), FIRST), 'to answer'],
  ['away', withApi(seen(away('cp-1')), FIRST), 'to answer'],
]);
