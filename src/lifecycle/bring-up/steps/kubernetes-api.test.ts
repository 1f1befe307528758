import { secure, seen, testJudge, VOTER, withApi } from '../../../../test/support/step-table.ts';
import { kubernetesApi } from './kubernetes-api.ts';

testJudge(kubernetesApi, {}, [
  ['it answers', withApi(seen()), 'done', 'Kubernetes v1.36.3 is up at 10.0.4.101'],
  ['it is silent', seen(), 'pending', 'the API is silent'],
  ['etcd alone is no API', seen(secure('cp-1', VOTER)), 'pending', 'the API is silent'],
]);
