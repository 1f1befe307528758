import type { Rule } from '../../rule.ts';
import { inspect } from '../../remedy.ts';

export const installDiskUnset: Rule = {
  id: 'install-disk-unset',
  component: 'install',
  title: 'The config specifies no install disk',
  why: 'Talos does not choose a disk automatically.',
  remedy: [inspect('ichor discover'), ' lists the disks. Set `install.disk`.'],
  texts: { other: ['either install disk or diskSelector should be defined'] },
};
