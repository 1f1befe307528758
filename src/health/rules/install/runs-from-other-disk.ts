import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';
import { reinstallCommand } from '../../../catalog/reinstall.ts';
import { conditional } from '../../remedy.ts';

export const runsFromOtherDisk: Rule = {
  id: 'runs-from-other-disk',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  title: 'Talos runs from a different disk than the cluster file specifies',
  why: 'A disk image on a USB drive or SD card counts as an installed system, so Talos never installs.',
  remedy: [
    'Correct `install.disk`, or move Talos with ',
    conditional(reinstallCommand('NODE', { wholeDisk: true })),
    '. On a board, write the disk image to the other disk.',
  ],
  find: inFindings('install-disk-is-another'),
};
