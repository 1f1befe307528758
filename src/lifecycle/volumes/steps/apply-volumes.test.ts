import { read, type ConfigObservation } from '../../../observe/facts/observation.ts';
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
import { applyVolumes } from './apply-volumes.ts';

function differsIn(...documents: readonly string[]): Facts {
  const differences = documents.map((document) => ({ document, path: 'provisioning', change: 'changed' }) as const);
  const config: ConfigObservation = { digest: 'a', wantedDigest: 'b', differences };
  return { config: read(config, 'test'), volumes: read([], 'test') };
}

const ARGS = { volumes: ['UserVolumeConfig/data'] };

testJudge(applyVolumes, ARGS, [
  ['its config is as wanted', seen(secure('cp-1', differsIn())), 'done', 'declares UserVolumeConfig/data'],
  ['the volume is not declared', seen(secure('cp-1', differsIn('UserVolumeConfig/data'))), 'pending', 'to declare'],
  [
    'one that is to stay as it runs',
    seen(secure('cp-1', differsIn('UserVolumeConfig/old'))),
    'done',
    'declares UserVolumeConfig/data',
  ],
  ['something else differs', seen(secure('cp-1', differsIn('v1alpha1'))), 'done', 'declares UserVolumeConfig/data'],
  ['its config was not read', seen(secure('cp-1')), 'pending', 'not told'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', differsIn())), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

testJudge(applyVolumes, { ...ARGS, removed: ARGS.volumes }, [
  [
    'Talos still has a removed volume',
    seen(
      secure('cp-1', { ...differsIn(), volumes: read([{ id: 'u-data', phase: 'ready', type: 'directory' }], 'test') }),
    ),
    'pending',
    'to be unmounted',
  ],
  ['a removed volume is gone', seen(secure('cp-1', differsIn())), 'done', 'no longer declares UserVolumeConfig/data'],
]);

testAdmit(applyVolumes, ARGS, [
  ['running', seen(secure('cp-1', RUNNING)), 'go'],
  ['a missing volume keeps it booting', seen(secure('cp-1', stage('booting'))), 'go'],
  ['it reboots', seen(secure('cp-1', stage('rebooting'))), 'to be running'],
  ['its stage was not read', seen(secure('cp-1')), 'to be running'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', RUNNING)), 'to answer'],
  ['away', seen(away('cp-1')), 'to answer'],
]);
