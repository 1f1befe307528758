import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { inspect } from '../../remedy.ts';

export const installDiskMissing: Rule = {
  id: 'install-disk-missing',
  component: 'install',
  reads: ['observation'],
  title: 'The install disk does not exist',
  why: 'No disk matches `install.disk`. Names such as /dev/sda depend on the bus, and a controller in RAID mode hides its disks. A path in /dev/disk/by-label/ is gone once the disk is wiped. Talos then waits without reporting an error.',
  remedy: [inspect('ichor discover'), ' lists the disks. Copy the selector of the right disk into `install.disk`.'],
  texts: {
    talos: ['no disks matched the expression'],
    other: ['no disk matched the selector', 'specified install disk does not exist'],
    assumed: ['no disk found at'],
  },
  find: inFindings('install-disk-missing'),
};
