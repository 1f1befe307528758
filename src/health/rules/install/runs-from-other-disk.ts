import type { Rule } from '../../rule.ts';
import { inFindings } from '../../search.ts';

export const runsFromOtherDisk: Rule = {
  id: 'runs-from-other-disk',
  component: 'install',
  severity: 'warning',
  reads: ['observation'],
  title: 'Talos runs from a different disk than the cluster file specifies',
  why: 'A disk image on a USB drive or SD card counts as an installed system, so Talos never installs.',
  remedy:
    'Correct `install.disk`, or boot the machine from an ISO and reinstall it. On a board, write the disk image to the other disk.',
  find: inFindings('install-disk-is-another'),
};
