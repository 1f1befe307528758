import { read } from '../../../observe/facts/observation.ts';
import { smallImage } from '../../../../test/support/small-world.ts';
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
  RUNNING_NOT_READY,
  secure,
  seen,
  SICK_VOTER,
  stage,
  testAdmit,
  testJudge,
  VOTER,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { upgrade } from './upgrade.ts';

const WANTED = smallImage('b');
const ARGS = { role: 'controlplane', talos: WANTED.talos, installer: WANTED.installer, schematic: WANTED.schematicId };

function runs(digit: string): Facts {
  const { talos, schematicId } = smallImage(digit);
  return { talos: read(talos, 'test'), schematic: read(schematicId, 'test'), extensions: read([], 'test') };
}

const OLD = runs('a');
const NEW = runs('b');
const before = seen(secure('cp-1', RUNNING, OLD, boot('1')));

testJudge(upgrade, ARGS, [
  ['it runs the image and is back', seen(secure('cp-1', RUNNING, NEW, VOTER, READY)), 'done', 'Node Ready'],
  ['a learner has no place in etcd yet', seen(secure('cp-1', RUNNING, NEW, LEARNER, READY)), 'pending', 'is a learner'],
  ['its etcd is not healthy', seen(secure('cp-1', RUNNING, NEW, SICK_VOTER, READY)), 'pending', 'not healthy'],
  ['its etcd was not read', seen(secure('cp-1', RUNNING, NEW, READY)), 'pending', 'is unknown'],
  ['its Node is not Ready', seen(secure('cp-1', RUNNING, NEW, VOTER, NOT_READY)), 'pending', 'kubelet stopped'],
  ['its Node was not read', seen(secure('cp-1', RUNNING, NEW, VOTER)), 'pending', 'not told'],
  ['Talos is not ready', seen(secure('cp-1', RUNNING_NOT_READY, NEW, VOTER, READY)), 'pending', 'to be ready'],
  ['cordoned', seen(secure('cp-1', RUNNING, NEW, VOTER, registered({ schedulable: false }))), 'pending', 'uncordoned'],
  ['it boots the image', seen(secure('cp-1', stage('booting'), NEW, VOTER, READY)), 'pending', 'to finish booting'],
  ['it upgrades', seen(secure('cp-1', stage('upgrading'), OLD)), 'pending', 'to finish upgrading'],
  ['it runs the old image', before, 'pending', 'to run v1.13.9', { before }],
  ['it came back as it was', seen(secure('cp-1', RUNNING, OLD, boot('2'))), 'failed', 'still runs', { before }],
  ['a reboot that was not of this run', seen(secure('cp-1', RUNNING, OLD, boot('2'))), 'pending', 'to run v1.13.9'],
  ['its boot id was not read', seen(secure('cp-1', RUNNING, OLD)), 'pending', 'to run v1.13.9', { before }],
  ['its image was not read', seen(secure('cp-1', RUNNING, VOTER, READY)), 'pending', 'to report its Talos image'],
  ['its stage was not read', seen(secure('cp-1', NEW, VOTER, READY)), 'pending', 'to report its stage'],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'without its config'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer again'],
  ['away', seen(away('cp-1')), 'pending', 'to answer again'],
  ['not looked for', seen(), 'pending', 'to be observed'],
]);

const SOUND = secure('cp-1', RUNNING, OLD, VOTER, READY, boot('1'));

testAdmit(upgrade, ARGS, [
  ['etcd is whole', seen(SOUND, secure('cp-2', VOTER)), 'go'],
  ['another control plane is a learner', seen(SOUND, secure('cp-2', LEARNER)), 'etcd on cp-2 is a learner'],
  ['another control plane is away', seen(SOUND, away('cp-2')), 'etcd on cp-2 is unknown'],
  ['it is a learner itself', seen(secure('cp-1', RUNNING, OLD, LEARNER, READY, boot('1'))), 'cp-1 is a learner'],
  ['it runs the image already', seen(secure('cp-1', RUNNING, NEW, VOTER, READY, boot('1'))), 'to be ready'],
  ['its image was not read', seen(secure('cp-1', RUNNING, VOTER, READY, boot('1'))), 'to report its Talos image'],
  ['its boot id was not read', seen(secure('cp-1', RUNNING, OLD, VOTER, READY)), 'to report its boot id'],
  ['its Node is not Ready', seen(secure('cp-1', RUNNING, OLD, VOTER, NOT_READY, boot('1'))), 'kubelet stopped'],
  ['it upgrades already', seen(secure('cp-1', stage('upgrading'), OLD, VOTER, READY, boot('1'))), 'to be running'],
  ['away', seen(away('cp-1')), 'cp-1'],
]);
