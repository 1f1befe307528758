import { inspect } from '../../remedy.ts';
import type { Rule } from '../../rule.ts';
import { inCures } from '../storage-health.ts';
import { whyStorageUnknown } from '../unread.ts';

export const longhornDiskBroken: Rule = {
  id: 'longhorn-disk-broken',
  component: 'services',
  severity: 'warning',
  reads: ['system-workloads'],
  normalDuring: ['boot'],
  title: 'Longhorn cannot use a disk',
  why: 'The disk was wiped or replaced, or is not mounted. Longhorn remembers its old UUID, and never takes an empty disk in its place by itself.',
  remedy: [
    'If the disk is only unmounted, mount it, and delete nothing. Otherwise remove it in Longhorn and add it again: ',
    inspect('ichor doctor'),
    ' prints the commands, unless they would delete a last replica.',
  ],
  texts: { other: ["record diskUUID doesn't match the one on the disk"] },
  whyUnknown: whyStorageUnknown,
  find: inCures('broken-disk'),
};
