import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const upgradeInProgress: Rule = {
  id: 'upgrade-in-progress',
  component: 'install',
  title: 'Another upgrade is running',
  why: 'Talos upgrades one control plane at a time, and takes a lock in etcd for it.',
  remedy: [
    'Wait for the other upgrade to finish. If none is running, ',
    inspect('ichor etcd status'),
    ' shows whether etcd is healthy.',
  ],
  texts: { talos: ['failed to acquire upgrade mutex', 'another installation/upgrade is already in progress'] },
};
