import { away, foreign, maintenance, secure, seen, testJudge, volumes } from '../../../../test/support/step-table.ts';
import { volumeReady } from './volume-ready.ts';

const ARGS = { volume: 'u-data', mounts: true, filesystem: 'xfs' };
const MOUNTED = { mountedAt: '/var/mnt/data' };

testJudge(volumeReady, ARGS, [
  ['ready and mounted', seen(secure('cp-1', volumes(MOUNTED))), 'done', 'mounted at /var/mnt/data'],
  ['not mounted', seen(secure('cp-1', volumes({}))), 'pending', 'to be mounted'],
  [
    'ready, with another file system',
    seen(secure('cp-1', volumes({ ...MOUNTED, filesystem: 'ext4' }))),
    'failed',
    'ext4',
  ],
  ['Talos makes it', seen(secure('cp-1', volumes({ phase: 'waiting' }))), 'pending', 'to be created'],
  ['no partition matches', seen(secure('cp-1', volumes({ phase: 'missing' }))), 'pending', 'no partition'],
  ['its disk is busy', seen(secure('cp-1', volumes({ phase: 'failed', error: 'busy' }))), 'pending', 'busy'],
  [
    'no disk takes it',
    seen(secure('cp-1', volumes({ phase: 'failed', error: 'no disks matched selector' }))),
    'failed',
    'no disks matched',
  ],
  [
    'it waits behind one that failed',
    seen(secure('cp-1', volumes({ phase: 'waiting' }, { id: 'u-a', phase: 'failed', error: 'not enough space' }))),
    'failed',
    'waits behind u-a',
  ],
  ['no document of it', seen(secure('cp-1', volumes({ phase: 'undeclared' }))), 'pending', 'to know u-data'],
  ['only another volume', seen(secure('cp-1', volumes({ ...MOUNTED, id: 'u-a' }))), 'pending', 'to know u-data'],
  ['its volumes were not read', seen(secure('cp-1')), 'pending', 'not told'],
  ['in maintenance', seen(maintenance('cp-1', 'boot-1', volumes(MOUNTED))), 'pending', 'to answer'],
  ['another cluster answers', seen(foreign('cp-1')), 'pending', 'to answer'],
  ['away', seen(away('cp-1')), 'pending', 'to answer'],
]);
