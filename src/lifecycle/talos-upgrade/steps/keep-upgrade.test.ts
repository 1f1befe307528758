import { away, NOT_READY, READY, RUNNING, secure, seen, testJudge } from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { keepUpgrade } from './keep-upgrade.ts';

const runs = (talos: string, mayFallBack: boolean, schematic = 'a') => ({
  talos: read(talos, 'test'),
  schematic: read(schematic, 'test'),
  mayFallBack: read(mayFallBack, 'test'),
});
const FAILED = { bootFailure: read('no such disk', 'test') };

testJudge(keepUpgrade, { talos: 'v1.13.9', schematic: 'a', role: 'controlplane', cni: 'flannel' }, [
  ['Talos has decided', seen(secure('cp-1', RUNNING, READY, runs('v1.13.9', false))), 'done', 'keeps v1.13.9'],
  ['it boots', seen(secure('cp-1', RUNNING, NOT_READY, runs('v1.13.9', true))), 'pending', 'to be Ready'],
  ['its boot has failed', seen(secure('cp-1', RUNNING, runs('v1.13.9', true), FAILED)), 'pending', 'no such disk'],
  ['it reboots', seen(away('cp-1')), 'pending', 'to answer'],
  [
    'it is Ready as it was',
    seen(secure('cp-1', RUNNING, READY, runs('v1.13.8', false), FAILED)),
    'failed',
    'no such disk',
  ],
  [
    'it has its earlier image',
    seen(secure('cp-1', RUNNING, READY, runs('v1.13.9', false, 'b'))),
    'failed',
    'earlier image',
  ],
]);
