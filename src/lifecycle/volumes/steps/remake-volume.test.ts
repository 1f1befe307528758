import { read } from '../../../observe/facts/observation.ts';
import {
  away,
  boot,
  foreign,
  LEARNER,
  maintenance,
  NOT_READY,
  READY,
  registered,
  RUNNING,
  secure,
  seen,
  stage,
  testAdmit,
  testJudge,
  volumes,
  VOTER,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { relayoutNode, remakeVolume } from './remake-volume.ts';

const SAME: Facts = { config: read({ digest: 'a', wantedDigest: 'a', differences: [] }, 'test') };
const DOCUMENT = 'UserVolumeConfig/data';
const OTHER: Facts = {
  config: read(
    { digest: 'a', wantedDigest: 'b', differences: [{ document: DOCUMENT, path: 'encryption', change: 'added' }] },
    'test',
  ),
};
const ARGS = { volume: 'u-data', document: DOCUMENT, partition: 'old' };
const MADE = volumes({ partition: 'new' });
const OLD = volumes({ partition: 'old' });

testJudge(remakeVolume, ARGS, [
  ['another partition, as declared', seen(secure('cp-1', SAME, MADE)), 'done', 'u-data is ready'],
  ['the old partition', seen(secure('cp-1', SAME, OLD)), 'pending', 'to be unmounted'],
  ['not as declared', seen(secure('cp-1', SAME, volumes({ isEncrypted: true }))), 'pending', 'to be unmounted'],
  ['its document is not there yet', seen(secure('cp-1', OTHER, MADE)), 'pending', 'to be recreated'],
  ['no volume', seen(secure('cp-1', SAME, volumes())), 'pending', 'to be recreated'],
  ['its volumes were not read', seen(secure('cp-1', SAME)), 'pending', 'the volumes of cp-1 (not told)'],
  ['its config was not read', seen(secure('cp-1', MADE)), 'pending', 'the config of cp-1 (not told)'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

testJudge(remakeVolume, { ...ARGS, isLeft: true }, [
  ['a volume without a document is gone', seen(secure('cp-1', SAME, volumes())), 'done', 'was deleted'],
  ['it is still there', seen(secure('cp-1', SAME, OLD)), 'pending', 'to be gone'],
]);

testJudge(remakeVolume, { ...ARGS, blockedBy: 'it holds the images' }, [
  ['what Ichor does not do itself', seen(secure('cp-1', SAME, MADE)), 'failed', 'it holds the images'],
]);

testAdmit(remakeVolume, ARGS, [
  ['running', seen(secure('cp-1', RUNNING)), 'go'],
  ['booting', seen(secure('cp-1', stage('booting'))), 'to be running'],
  ['its stage was not read', seen(secure('cp-1')), 'to be running'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', RUNNING)), 'to answer'],
  ['away', seen(away('cp-1')), 'to answer'],
]);

const PLANE = { ...ARGS, role: 'controlplane' };

testJudge(relayoutNode, PLANE, [
  ['made again, and back', seen(secure('cp-1', SAME, MADE, RUNNING, VOTER, READY)), 'done', 'u-data is ready'],
  ['a learner', seen(secure('cp-1', SAME, MADE, RUNNING, LEARNER, READY)), 'pending', 'is a learner'],
  ['its etcd was not read', seen(secure('cp-1', SAME, MADE, RUNNING, READY)), 'pending', 'is unknown'],
  ['its Node is not Ready', seen(secure('cp-1', SAME, MADE, RUNNING, VOTER, NOT_READY)), 'pending', 'kubelet stopped'],
  ['its Node was not read', seen(secure('cp-1', SAME, MADE, RUNNING, VOTER)), 'pending', 'not told'],
  ['its stage was not read', seen(secure('cp-1', SAME, MADE, VOTER, READY)), 'pending', 'to finish booting'],
  [
    'Kubernetes tells its state from before the reset',
    seen(secure('cp-1', SAME, MADE, RUNNING, VOTER, boot('b'), registered({ bootId: 'a' }))),
    'pending',
    'to report after the reboot',
  ],
  ['the old partition', seen(secure('cp-1', SAME, OLD, RUNNING, VOTER, READY)), 'pending', 'to be unmounted'],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'without its config'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);

const SOUND = secure('cp-1', RUNNING, VOTER, READY);

testAdmit(relayoutNode, PLANE, [
  ['etcd is whole', seen(SOUND, secure('cp-2', VOTER)), 'go'],
  ['another control plane is a learner', seen(SOUND, secure('cp-2', LEARNER)), 'etcd on cp-2 is a learner'],
  ['another control plane is away', seen(SOUND, away('cp-2')), 'etcd on cp-2 is unknown'],
  ['its Node is not Ready', seen(secure('cp-1', RUNNING, VOTER, NOT_READY)), 'kubelet stopped'],
  ['its stage was not read', seen(secure('cp-1', VOTER, READY)), 'to be running'],
  ['away', seen(away('cp-1')), 'to answer'],
]);
