import { kubernetesNode, seen, testJudge, withApi } from '../../../../test/support/step-table.ts';
import { passGates } from './pass-gates.ts';

testJudge(passGates, {}, [
  ['no API server answers', seen(), 'pending', 'the Kubernetes API'],
  [
    'the Node has the note',
    withApi(seen(), kubernetesNode({ areGatesDue: true })),
    'pending',
    'gates to pass for cp-1',
  ],
  [
    'only another Node has it',
    withApi(seen(), kubernetesNode({ areGatesDue: true, name: 'w-1' }), kubernetesNode()),
    'done',
    'no gate is due',
  ],
]);
