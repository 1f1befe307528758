import {
  away,
  boot,
  LEARNER,
  maintenance,
  READY,
  registered,
  RUNNING,
  secure,
  seen,
  testAdmit,
  testJudge,
  VOTER,
  type Facts,
} from '../../../../test/support/step-table.ts';
import { read } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { moveNode } from './move-node.ts';

const LINK: ConfigDifference = { document: 'LinkConfig/primary', path: 'addresses[0]', change: 'changed', place: 'p1' };
const FROM = '10.0.4.101';
const TO = '10.0.4.150';
const args = { from: FROM, to: TO, changes: ['link'], places: ['p1'], role: 'controlplane', cni: 'flannel' };

function config(...differences: readonly ConfigDifference[]): Facts {
  return { config: read({ digest: 'a', wantedDigest: 'b', differences }, 'test') };
}

function trial(isTried: boolean, changes = 1, isWanted = true): Facts {
  return { configTrial: read({ isTried, isWanted, changes }, 'test') };
}

function at(ip: string): Facts {
  return { addresses: read([`${ip}/24`], 'test') };
}

const OLD = [RUNNING, VOTER, READY, boot('1'), at(FROM), config(LINK)];
const NEW = [RUNNING, VOTER, boot('1'), at(TO), config(), trial(false)];
const NOTED = { formerPlace: { address: FROM, bootId: '1' }, internalIps: [TO] };
const PEER: Facts = {
  etcd: read(
    {
      kind: 'member',
      service: 'Running',
      healthy: true,
      self: { id: 'a1', hostname: 'cp-1', learner: false, peerUrls: [`https://${TO}:2380`] },
      members: [],
    },
    'test',
  ),
};
const before = seen(secure('cp-1', ...OLD, trial(false)));

testJudge(moveNode, args, [
  [
    'it has its old address',
    seen(secure('cp-1', ...OLD, trial(false))),
    'pending',
    `cp-1 to move to ${TO}`,
    { before },
  ],
  [
    'it went back',
    seen(secure('cp-1', ...OLD, trial(false, 3))),
    'failed',
    'reverted to its previous network',
    { before },
  ],
  ['it tries the new one', seen(secure('cp-1', ...NEW, READY, trial(true))), 'pending', 'to keep its new address'],
  ['somebody else tries a config', seen(secure('cp-1', ...OLD, trial(true, 1, false))), 'pending', 'to finish trying'],
  ['its pods know the old one', seen(secure('cp-1', ...NEW, registered(NOTED))), 'pending', 'to reboot with its new'],
  ['etcd has its old one', seen(secure('cp-1', ...NEW, registered({ internalIps: [TO] }))), 'pending', 'etcd to list'],
  [
    'Kubernetes has its old one',
    seen(secure('cp-1', ...NEW, PEER, READY)),
    'pending',
    `Kubernetes to list cp-1 at ${TO}`,
  ],
  [
    'the note is still there',
    seen(secure('cp-1', ...NEW, PEER, registered({ ...NOTED, bootId: '2' }), boot('2'))),
    'pending',
    'the record of the move',
  ],
  ['all know it', seen(secure('cp-1', ...NEW, PEER, registered({ internalIps: [TO] }))), 'done', `moved to ${TO}`],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
  ['in maintenance', seen(maintenance('cp-1')), 'failed', 'came up without its config'],
]);

testJudge(moveNode, { ...args, places: [] }, [
  [
    'an earlier run was cut off, and it went back',
    seen(secure('cp-1', ...OLD, trial(false))),
    'replan',
    'reverted to its previous',
  ],
]);

testAdmit(moveNode, args, [
  ['all are well', seen(secure('cp-1', ...OLD, trial(false))), 'go'],
  ['etcd is not whole', seen(secure('cp-1', ...OLD, trial(false)), secure('cp-2', LEARNER)), 'healthy etcd member'],
]);
