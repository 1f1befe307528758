import { inspect } from '../../remedy.ts';
import { defineRule } from '../../rule.ts';
import { inCures } from '../storage-health.ts';

export const longhornDiskBroken = defineRule({
  id: 'longhorn-disk-broken',
  component: 'services',
  severity: 'warning',
  reads: ['system-workloads'],
  needs: ['storage'],
  normalDuring: ['boot'],
  title: 'Longhorn cannot use a disk',
  why: 'The disk was wiped or replaced, or is not mounted. Longhorn remembers its old UUID, and does not automatically accept an empty replacement.',
  remedy: [
    'If the disk is only unmounted, mount it, and delete nothing. Otherwise remove it in Longhorn and add it again. ',
    inspect('ichor doctor'),
    ' prints the commands, unless they would delete a last replica.',
  ],
  texts: { other: ["record diskUUID doesn't match the one on the disk"] },
  find: inCures('broken-disk'),
});
