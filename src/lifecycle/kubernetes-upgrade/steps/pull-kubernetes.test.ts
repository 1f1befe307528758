import { RUNNING, secure, seen, testJudge } from '../../../../test/support/step-table.ts';
import { pullKubernetes } from './pull-kubernetes.ts';

testJudge(pullKubernetes, { images: ['registry.k8s.io/kube-apiserver:v1.36.3'], kubelet: [] }, [
  ['nobody has asked it', seen(secure('cp-1', RUNNING)), 'pending', 'to pull the images'],
  ['it has answered that they are there', seen(secure('cp-1', RUNNING)), 'done', 'kube-apiserver', { accepted: 1 }],
]);
