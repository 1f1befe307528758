import { read, type ConfigObservation, type ServiceObservation } from '../../../observe/facts/observation.ts';
import {
  away,
  foreign,
  maintenance,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { matchImage } from './match-image.ts';

function config(more: Partial<ConfigObservation>): Facts {
  return { config: read({ digest: 'a', wantedDigest: 'a', differences: [], ...more }, 'test') };
}

function service(state: string, health: ServiceObservation['health'] = 'healthy'): Facts {
  return { services: read([{ id: 'ext-tailscale', state, health }], 'test') };
}

const NEEDED = 'ExtensionServiceConfig/tailscale';
const LACKS = [{ document: NEEDED, path: '', change: 'added' }] as const;
const LEFTOVERS = [{ name: 'kernel module zfs', document: 'v1alpha1', path: '', extensions: ['zfs'] }];
const ARGS = { needs: [NEEDED], leftovers: ['kernel module zfs'], gone: ['zfs'] };
const SERVES = service('Running');

testJudge(matchImage, ARGS, [
  ['it has all, and the service runs', seen(secure('cp-1', config({}), SERVES)), 'done', 'ext-tailscale runs'],
  ['it lacks a document', seen(secure('cp-1', config({ lacks: LACKS }), SERVES)), 'pending', 'that its image needs'],
  ['stored for its next boot', seen(secure('cp-1', config({ lacks: LACKS, isStored: true }))), 'done', 'next boot'],
  ['a leftover', seen(secure('cp-1', config({ leftovers: LEFTOVERS }), SERVES)), 'pending', 'to drop the config for'],
  ['the service waits', seen(secure('cp-1', config({}), service('Waiting'))), 'pending', 'to run (Waiting)'],
  ['the service is ill', seen(secure('cp-1', config({}), service('Running', 'unhealthy'))), 'pending', 'to run'],
  ['its services were not read', seen(secure('cp-1', config({}))), 'pending', 'the services of cp-1 (not told)'],
  ['its config was not read', seen(secure('cp-1', SERVES)), 'pending', 'the config of cp-1 (not told)'],
  ['in maintenance', seen(maintenance('cp-1')), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

function extensions(...names: readonly string[]): Facts {
  return { extensions: read(names, 'test') };
}

testAdmit(matchImage, ARGS, [
  ['its image is without the extension', seen(secure('cp-1', RUNNING, extensions('tailscale'))), 'go'],
  ['a missing document keeps it booting', seen(secure('cp-1', stage('booting'), extensions())), 'go'],
  ['its image still has the extension', seen(secure('cp-1', RUNNING, extensions('zfs'))), 'an image without zfs'],
  ['its extensions were not read', seen(secure('cp-1', RUNNING)), 'the extensions of cp-1 (not told)'],
  ['it reboots', seen(secure('cp-1', stage('rebooting'), extensions())), 'to be running'],
  ['its stage was not read', seen(secure('cp-1', extensions())), 'to be running'],
  ['away', seen(away('cp-1')), 'to answer'],
]);
