import { kubernetesNode, seen, testJudge, withApi } from '../../../../test/support/step-table.ts';
import { uncordon } from './uncordon.ts';

const CORDONED = { schedulable: false, cordonedBy: 'a run' };

testJudge(uncordon, {}, [
  ['no API server answers', seen(), 'pending', 'the Kubernetes API'],
  ['the cordon of a run is there', withApi(seen(), kubernetesNode(CORDONED)), 'pending', 'cp-1 to be uncordoned'],
  [
    'only another Node has one',
    withApi(seen(), kubernetesNode({ ...CORDONED, name: 'w-1' }), kubernetesNode()),
    'done',
    'uncordoned',
  ],
]);
