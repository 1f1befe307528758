import { secure, seen, testJudge, VOTER, withApi } from '../../../../test/support/step-table.ts';
import { kubernetesApi } from './kubernetes-api.ts';

testJudge(kubernetesApi, {}, [
  ['it answers', withApi(seen()), 'done', '10.0.4.101 serves Kubernetes v1.36.3'],
  ['it is silent', seen(), 'pending', 'the API is silent'],
  ['etcd alone is no API', seen(secure('cp-1', VOTER)), 'pending', 'the API is silent'],
]);
