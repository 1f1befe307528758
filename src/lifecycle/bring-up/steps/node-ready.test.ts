import {
  away,
  foreign,
  HOLDS_ON,
  maintenance,
  NOT_READY,
  READY,
  RUNNING,
  RUNNING_NOT_READY,
  secure,
  seen,
  stage,
  testJudge,
  UNREGISTERED,
  WAITS_FOR_CNI,
} from '../../../../test/support/step-table.ts';
import { nodeReady } from './node-ready.ts';

const UNMET = stage('running', { ready: false, unmet: [{ name: 'staticPods', reason: 'not yet' }] });

testJudge(nodeReady, { role: 'controlplane', cni: 'flannel' }, [
  ['Talos and Kubernetes call it ready', seen(secure('cp-1', RUNNING, READY)), 'done', 'Node Ready'],
  ['Talos does not', seen(secure('cp-1', RUNNING_NOT_READY, READY)), 'pending', 'to be ready (stage running)'],
  ['Talos says why', seen(secure('cp-1', UNMET, READY)), 'pending', 'staticPods: not yet'],
  ['Kubernetes does not', seen(secure('cp-1', RUNNING, NOT_READY)), 'pending', 'kubelet stopped'],
  ['only a CNI is missing', seen(secure('cp-1', RUNNING, WAITS_FOR_CNI)), 'pending', '(no CNI runs on it yet)'],
  ['not registered', seen(secure('cp-1', RUNNING, UNREGISTERED)), 'pending', 'to register with Kubernetes'],
  ['it holds on to a cluster that is gone', seen(secure('cp-1', RUNNING, HOLDS_ON)), 'pending', 'earlier cluster'],
  ['its Node was not read', seen(secure('cp-1', RUNNING)), 'pending', 'not told'],
  ['its stage was not read', seen(secure('cp-1', READY)), 'pending', 'to report its stage'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', RUNNING, READY)), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

testJudge(nodeReady, { role: 'worker', cni: 'none' }, [
  ['a worker that holds on can be rebooted', seen(secure('cp-1', RUNNING, HOLDS_ON)), 'replan', 'earlier cluster'],
  ['the spec wants no CNI', seen(secure('cp-1', RUNNING_NOT_READY, WAITS_FOR_CNI)), 'done', 'waits for a CNI'],
  ['more than the CNI is missing', seen(secure('cp-1', UNMET, WAITS_FOR_CNI)), 'pending', 'staticPods: not yet'],
  ['without a CNI its kubelet must run, too', seen(secure('cp-1', RUNNING, NOT_READY)), 'pending', 'kubelet stopped'],
]);
