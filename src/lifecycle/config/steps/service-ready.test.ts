import { secure, seen, testJudge } from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import { serviceReady } from './service-ready.ts';

const late = (part: string) => seen(secure('cp-1', { notInEffect: read([{ part, why: 'it is Waiting' }], 'test') }));

testJudge(serviceReady, { service: 'ext-tailscale' }, [
  ['the node does not tell', seen(secure('cp-1')), 'pending', 'to report which settings are in effect'],
  ['the service fails', late('ext-tailscale'), 'pending', 'ext-tailscale on cp-1 (it is Waiting)'],
  ['only another one fails', late('kubelet'), 'done', 'ext-tailscale on cp-1 works'],
]);
